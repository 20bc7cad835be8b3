openapi: 3.1.0
info:
  title: Coterie
  version: "1"
  description: |
    The API of the port `http.listen`. Any node serves any key. docs/guides/http.md shows how to use it.

    - **Bytes.** In JSON, a key or a value is a string if it is UTF-8, and `{"base64": "..."}` otherwise. Requests may use either form.
    - **64-bit numbers** are decimal strings in answers. Requests may also use JSON integers.
    - **Unknown** parameters and fields of a request are errors. Answers may get further fields, which clients must ignore.
    - **Conditions** in headers apply to one key. Other writes refuse `If-Match` and `If-None-Match: *`. Writes of records without a condition of their own also refuse `Coterie-Context`.
    - **JSON bodies** may have any `Content-Type`.
    - **Retries.** Repeat a request if its error is `retryable`. If a connection breaks after a write was sent, the write may have been executed.
  license: {name: see LICENSE, url: ../../LICENSE}
servers:
  - url: http://localhost:8098
security: [{}, {password: []}, {certificate: []}]

paths:
  /v1/buckets/{bucket}/keys/{key}:
    parameters:
      - $ref: "#/components/parameters/bucket_name"
      - name: key
        in: path
        required: true
        description: The partition key, percent-encoded. It may contain slashes.
        schema: {type: string, minLength: 1}
      - {name: sort_key, in: query, schema: {type: string}}
      - $ref: "#/components/parameters/key_encoding"
      - $ref: "#/components/parameters/r"
      - $ref: "#/components/parameters/sloppy"
      - $ref: "#/components/parameters/session"
    get:
      operationId: get
      summary: Reads a key. HEAD works too.
      description: |
        Conditions follow RFC 9110, so they do not change the answers 300 and 404.
        A record of an eventual bucket has no ETag, so only `*` matches it.
      parameters:
        - name: format
          in: query
          description: With `raw`, a single text is the body of the answer, and everything else is a Record. With `json`, a text is a Record too.
          schema: {enum: [raw, json], default: raw}
        - name: Coterie-At-Least
          in: header
          description: The context of an earlier read or write of this key, or the `version` of a change. The answer is not older.
          schema: {$ref: "#/components/schemas/Context"}
        - name: If-Match
          in: header
          description: A list of ETags, or `*`. The answer is 412 unless the record has one of them. A weak tag never matches.
          schema: {type: string}
        - name: If-None-Match
          in: header
          description: A list of ETags, or `*`. The answer is 304 if the record has one of them. A weak tag matches, too.
          schema: {type: string}
      responses:
        "200":
          description: The key has one value. The content type tells the two forms apart.
          headers:
            Coterie-Warning: {$ref: "#/components/headers/Warning"}
            Coterie-Session: {$ref: "#/components/headers/Session"}
            Coterie-Context: {$ref: "#/components/headers/Context"}
            Coterie-Timestamp: {description: Of a raw value in an eventual bucket., schema: {$ref: "#/components/schemas/Int64"}}
            Coterie-Expires-Ms: {description: Of a raw value that expires., schema: {type: string, pattern: "^[0-9]+$"}}
            Coterie-Weak: {$ref: "#/components/headers/Weak"}
            Coterie-Stand-Ins: {$ref: "#/components/headers/StandIns"}
            ETag: {$ref: "#/components/headers/ETag"}
          content:
            application/octet-stream: {schema: {type: string, format: binary}}
            application/json: {schema: {$ref: "#/components/schemas/Record"}}
        "300":
          description: The key has siblings. Merge them, and put the result with this context.
          headers:
            Coterie-Warning: {$ref: "#/components/headers/Warning"}
            Coterie-Session: {$ref: "#/components/headers/Session"}
            Coterie-Context: {$ref: "#/components/headers/Context"}
            Coterie-Weak: {$ref: "#/components/headers/Weak"}
            Coterie-Stand-Ins: {$ref: "#/components/headers/StandIns"}
          content:
            application/json: {schema: {$ref: "#/components/schemas/Record"}}
        "304":
          description: The record matches `If-None-Match`.
          headers:
            Coterie-Warning: {$ref: "#/components/headers/Warning"}
            Coterie-Session: {$ref: "#/components/headers/Session"}
            Coterie-Context: {$ref: "#/components/headers/Context"}
            Coterie-Weak: {$ref: "#/components/headers/Weak"}
            Coterie-Stand-Ins: {$ref: "#/components/headers/StandIns"}
            ETag: {$ref: "#/components/headers/ETag"}
        "404":
          description: The key has no value (`not_found`, with a context for the next put), or the bucket does not exist (`unknown_bucket`, which is `retryable` only while this node may be behind the others).
          headers:
            Coterie-Warning: {$ref: "#/components/headers/Warning"}
            Coterie-Session: {$ref: "#/components/headers/Session"}
            Coterie-Context: {schema: {$ref: "#/components/schemas/Context"}}
            Coterie-Weak: {$ref: "#/components/headers/Weak"}
            Coterie-Stand-Ins: {$ref: "#/components/headers/StandIns"}
            ETag: {$ref: "#/components/headers/ETag"}
          content:
            application/json: {schema: {$ref: "#/components/schemas/Failure"}}
        "412":
          description: The record does not match `If-Match` (`condition_failed`).
          headers:
            Coterie-Warning: {$ref: "#/components/headers/Warning"}
            Coterie-Session: {$ref: "#/components/headers/Session"}
            Coterie-Context: {$ref: "#/components/headers/Context"}
            Coterie-Weak: {$ref: "#/components/headers/Weak"}
            Coterie-Stand-Ins: {$ref: "#/components/headers/StandIns"}
            ETag: {$ref: "#/components/headers/ETag"}
          content:
            application/json: {schema: {$ref: "#/components/schemas/Failure"}}
        default: {$ref: "#/components/responses/Failure"}
    put:
      operationId: put
      summary: Writes the body as the value, whatever its content type is.
      parameters:
        - $ref: "#/components/parameters/write_context"
        - $ref: "#/components/parameters/if_match"
        - $ref: "#/components/parameters/if_none_match"
        - $ref: "#/components/parameters/w"
        - $ref: "#/components/parameters/durability"
        - {name: ttl_ms, in: query, schema: {$ref: "#/components/schemas/TimeToLive"}}
        - name: Coterie-Expires-Ms
          in: header
          description: The value expires at this time, in milliseconds since 1970. It counts instead of `ttl_ms`. A number from 10^9 to 10^11 is refused, because it can only be meant in seconds.
          schema: {type: integer, format: int64, minimum: 1}
        - $ref: "#/components/parameters/write_precheck"
      requestBody:
        content:
          application/octet-stream: {schema: {type: string, format: binary}}
      responses:
        "204": {$ref: "#/components/responses/Written"}
        default: {$ref: "#/components/responses/Failure"}
    delete:
      operationId: delete
      summary: Deletes a key. It also succeeds if the key has no value, and needs W owners then, too.
      parameters:
        - $ref: "#/components/parameters/write_context"
        - $ref: "#/components/parameters/if_match"
        - $ref: "#/components/parameters/if_none_match"
        - $ref: "#/components/parameters/w"
        - $ref: "#/components/parameters/durability"
        - $ref: "#/components/parameters/write_precheck"
      responses:
        "204": {$ref: "#/components/responses/Written"}
        default: {$ref: "#/components/responses/Failure"}
    post:
      operationId: change
      summary: Changes a counter, set, map or text in a bucket with the resolver `merge`. All operations take effect at once.
      parameters:
        - name: Coterie-Context
          in: header
          description: Limits removals to the elements that this read has seen.
          schema: {$ref: "#/components/schemas/Context"}
        - $ref: "#/components/parameters/w"
        - $ref: "#/components/parameters/durability"
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [operations]
              additionalProperties: false
              properties:
                operations: {$ref: "#/components/schemas/Operations"}
      responses:
        "200":
          description: The change is made.
          headers:
            Coterie-Session: {$ref: "#/components/headers/Session"}
          content:
            application/json: {schema: {$ref: "#/components/schemas/Changed"}}
        default: {$ref: "#/components/responses/Failure"}

  /v1/buckets/{bucket}/keys:
    parameters:
      - $ref: "#/components/parameters/bucket_name"
      - $ref: "#/components/parameters/key_encoding"
      - $ref: "#/components/parameters/r"
      - $ref: "#/components/parameters/sloppy"
      - $ref: "#/components/parameters/session"
    get:
      operationId: range
      summary: Reads one page of the records of a partition key, in the order of their sort keys, or one page of the whole bucket.
      parameters:
        - {name: key, in: query, description: The partition key., schema: {type: string, minLength: 1}}
        - {name: from, in: query, description: "The lowest sort key, in both directions. It needs `key`.", schema: {type: string}}
        - {name: to, in: query, description: "All sort keys are below this one, in both directions. It needs `key`.", schema: {type: string}}
        - {name: prefix, in: query, description: "All sort keys begin with this. It narrows `from` and `to`, and needs `key`.", schema: {type: string}}
        - {name: descending, in: query, description: Begins with the highest sort key. It needs `key`., schema: {type: boolean, default: false}}
        - $ref: "#/components/parameters/only"
        - name: partition
          in: query
          description: Reads only this partition of the bucket, so that several readers can share the work.
          schema: {type: integer, format: int32, minimum: 0}
        - $ref: "#/components/parameters/limit"
        - $ref: "#/components/parameters/cursor"
      responses:
        "200":
          description: A page. It may be short or empty although more follow.
          headers:
            Coterie-Weak: {$ref: "#/components/headers/Weak"}
            Coterie-Warning: {$ref: "#/components/headers/Warning"}
            Coterie-Session: {$ref: "#/components/headers/Session"}
          content:
            application/json:
              schema:
                anyOf:
                  - $ref: "#/components/schemas/Page"
                  - $ref: "#/components/schemas/KeyPage"
                  - $ref: "#/components/schemas/CountPage"
        default: {$ref: "#/components/responses/Failure"}
    delete:
      operationId: deleteRange
      summary: Deletes the records of a partition key, or a range of them. Repeat it until it is `done`.
      description: |
        In an eventual bucket, it deletes the values that it reads, so concurrent writes survive.
        In a linearizable bucket, it deletes the whole range at once, or nothing. A linearizable Redis database refuses it.
        Empty bounds, conditions and contexts are refused, so that it never deletes more than was meant.
      parameters:
        - {name: key, in: query, required: true, description: The partition key., schema: {type: string, minLength: 1}}
        - {name: from, in: query, description: The lowest sort key., schema: {type: string, minLength: 1}}
        - {name: to, in: query, description: All sort keys are below this one., schema: {type: string, minLength: 1}}
        - {name: prefix, in: query, description: All sort keys begin with this., schema: {type: string, minLength: 1}}
        - $ref: "#/components/parameters/w"
        - $ref: "#/components/parameters/durability"
      responses:
        "200":
          description: The node has deleted the range, or a part of it.
          headers:
            Coterie-Warning: {$ref: "#/components/headers/Warning"}
            Coterie-Session: {$ref: "#/components/headers/Session"}
          content:
            application/json: {schema: {$ref: "#/components/schemas/Deleted"}}
        default: {$ref: "#/components/responses/Failure"}

  /v1/buckets/{bucket}/indexes:
    get:
      operationId: indexes
      summary: Lists the indexes of a bucket. `cluster-admin index` creates and drops them, and shows their progress.
      parameters:
        - $ref: "#/components/parameters/bucket_name"
      responses:
        "200":
          description: The definitions of the indexes.
          content:
            application/json:
              schema:
                type: object
                required: [indexes]
                properties:
                  indexes: {type: array, items: {$ref: "#/components/schemas/Index"}}
        default: {$ref: "#/components/responses/Failure"}

  /v1/buckets/{bucket}/indexes/{index}:
    description: |
      A query gives equal values for the first fields of the index. It may limit the next field by `from`, `to` or `through`, and `prefix`.
      A field of the type `time` takes a date or a time as in RFC 3339.
      A query needs the right to read the whole bucket, also with `key`.
      A rate limit charges it by its work, so a later page may get 429. Then wait, and send the same cursor again.
      While the index is being built, the answer is 503 with `Retry-After`.
    parameters:
      - $ref: "#/components/parameters/bucket_name"
      - $ref: "#/components/parameters/session"
      - {name: index, in: path, required: true, description: The name of the index., schema: {type: string, minLength: 1}}
      - {name: key, in: query, description: Only the records of this partition key match., schema: {type: string, minLength: 1}}
      - $ref: "#/components/parameters/key_encoding"
      - {name: descending, in: query, description: Begins with the highest value., schema: {type: boolean, default: false}}
      - $ref: "#/components/parameters/only"
      - $ref: "#/components/parameters/limit"
      - $ref: "#/components/parameters/cursor"
      - $ref: "#/components/parameters/r"
    get:
      operationId: find
      summary: Reads one page of the records that match a query, in the order of the index.
      description: |
        A URL has no types. So `7` stands for the text and for the number, and `true` for the text and for the boolean.
        An empty parameter is the empty text. With `key_encoding=base64`, the values, the bounds and `prefix` are in Base64, too.
      parameters:
        - name: value
          in: query
          description: The equal values. Repeat the parameter for each field, in the order of the fields.
          style: form
          explode: true
          schema: {type: array, maxItems: 4, items: {type: string}}
        - {name: "null", in: query, description: "Makes each `value=null` find null in place of that text. After the first field, a missing field counts as null.", schema: {type: boolean, default: false}}
        - {name: from, in: query, description: "The lowest value of the next field, in both directions.", schema: {type: string}}
        - {name: to, in: query, description: "The next field is below this value, in both directions.", schema: {type: string}}
        - {name: through, in: query, description: "The highest value of the next field, in both directions. In a time field, a date includes its whole day. It is refused together with `to`.", schema: {type: string}}
        - {name: prefix, in: query, description: The next field is a text that begins with this., schema: {type: string}}
      responses:
        "200": {$ref: "#/components/responses/Found"}
        default: {$ref: "#/components/responses/Failure"}
    post:
      operationId: findTyped
      summary: Is the same as GET, with typed values in the body. It only reads, so it is safe to repeat.
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/Query"}}
      responses:
        "200": {$ref: "#/components/responses/Found"}
        default: {$ref: "#/components/responses/Failure"}

  /v1/buckets/{bucket}/batch:
    post:
      operationId: batch
      summary: Runs many requests. Each succeeds or fails alone. Those for the same record run in their order.
      description: |
        If a request fails as `retryable` or with an unknown outcome, the later requests for the same record do not run.
        They fail as `retryable`, so that the client can repeat them in their order.
        A malformed request also fails alone. The whole batch fails only if the body is no list of requests, or is too large.
      parameters:
        - $ref: "#/components/parameters/bucket_name"
        - $ref: "#/components/parameters/session"
        - $ref: "#/components/parameters/r"
        - $ref: "#/components/parameters/w"
        - $ref: "#/components/parameters/sloppy"
        - $ref: "#/components/parameters/durability"
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [requests]
              additionalProperties: false
              properties:
                requests: {type: array, maxItems: 1000, items: {$ref: "#/components/schemas/BatchRequest"}}
      responses:
        "200":
          description: One result for each request, in their order.
          headers:
            Coterie-Warning: {$ref: "#/components/headers/Warning"}
            Coterie-Session: {$ref: "#/components/headers/Session"}
          content:
            application/json:
              schema:
                type: object
                required: [results]
                properties:
                  results: {type: array, items: {$ref: "#/components/schemas/BatchResult"}}
        default: {$ref: "#/components/responses/Failure"}

  /v1/buckets/{bucket}/transaction:
    post:
      operationId: transact
      summary: Reads and changes records of a linearizable bucket atomically. All conditions are checked before the first action.
      parameters:
        - $ref: "#/components/parameters/bucket_name"
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/Transaction"}}
      responses:
        "200":
          description: All steps were applied, or a condition did not hold and none was.
          headers:
            Coterie-Warning: {$ref: "#/components/headers/Warning"}
            Coterie-Session: {$ref: "#/components/headers/Session"}
          content:
            application/json: {schema: {$ref: "#/components/schemas/Applied"}}
        default: {$ref: "#/components/responses/Failure"}

  /v1/buckets/{bucket}/feed:
    parameters:
      - $ref: "#/components/parameters/bucket_name"
      - {name: from_now, in: query, description: "Without a cursor, leaves out the present records.", schema: {type: boolean, default: false}}
      - {name: follow, in: query, description: "If false, the stream ends with the first page that has caught up.", schema: {type: boolean, default: true}}
      - $ref: "#/components/parameters/part"
      - $ref: "#/components/parameters/parts"
    get:
      operationId: feed
      summary: Streams the changes of a bucket that has a feed.
      parameters:
        - {name: cursor, in: query, description: Goes on after the page with this cursor. Any node takes it., schema: {type: string}}
      responses:
        "200": {$ref: "#/components/responses/Feed"}
        default: {$ref: "#/components/responses/Failure"}
    post:
      operationId: feedAfter
      summary: Is the same as GET, with the cursor in the body. The cursors of a large cluster are too long for a URL.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                cursor: {type: string}
      responses:
        "200": {$ref: "#/components/responses/Feed"}
        default: {$ref: "#/components/responses/Failure"}

  /v1/buckets/{bucket}/readers/{reader}:
    description: The cursor that the cluster keeps for a named reader of the feed. `cluster-admin status` shows the lag of such readers.
    parameters:
      - $ref: "#/components/parameters/bucket_name"
      - {name: reader, in: path, required: true, schema: {type: string, minLength: 1}}
      - $ref: "#/components/parameters/part"
      - $ref: "#/components/parameters/parts"
    get:
      operationId: getReader
      summary: Returns the stored cursor, or `not_found`.
      responses:
        "200": {$ref: "#/components/responses/Reader"}
        default: {$ref: "#/components/responses/Failure"}
    put:
      operationId: commitReader
      summary: Stores a cursor.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [cursor]
              additionalProperties: false
              properties:
                cursor: {type: string}
                revision:
                  description: The stored cursor must still have this revision, or "0" if there is none. Two readers with one name then notice each other.
                  $ref: "#/components/schemas/Int64Input"
      responses:
        "200": {$ref: "#/components/responses/Reader"}
        default: {$ref: "#/components/responses/Failure"}
    delete:
      operationId: forgetReader
      summary: Removes the stored cursor of this part.
      responses:
        "204": {description: The reader has no stored cursor now.}
        default: {$ref: "#/components/responses/Failure"}

  /v1/buckets/{bucket}:
    get:
      operationId: bucket
      summary: Describes a bucket. `cluster-admin bucket` creates and changes buckets.
      parameters:
        - $ref: "#/components/parameters/bucket_name"
      responses:
        "200":
          description: The bucket.
          content:
            application/json: {schema: {$ref: "#/components/schemas/Bucket"}}
        default: {$ref: "#/components/responses/Failure"}

  /v1/buckets:
    get:
      operationId: buckets
      summary: Lists the buckets in which the user may read something.
      responses:
        "200":
          description: The buckets.
          content:
            application/json:
              schema:
                type: object
                required: [buckets]
                properties:
                  buckets: {type: array, items: {$ref: "#/components/schemas/Bucket"}}
        default: {$ref: "#/components/responses/Failure"}

  /v1/nodes:
    get:
      operationId: nodes
      summary: Lists the members of the cluster, so that a client can go on at another one. Any user may ask.
      responses:
        "200":
          description: The members, as this node sees them.
          content:
            application/json:
              schema:
                type: object
                required: [partitions, nodes]
                properties:
                  partitions: {type: integer, format: int32}
                  nodes: {type: array, items: {$ref: "#/components/schemas/Node"}}
        default: {$ref: "#/components/responses/Failure"}

  /readyz:
    get:
      operationId: ready
      summary: Says whether clients should use this node. It needs no log-in.
      security: []
      responses:
        "200": {$ref: "#/components/responses/Healthy"}
        default: {$ref: "#/components/responses/Failure"}

  /livez:
    get:
      operationId: live
      summary: Answers as long as the port is served. It needs no log-in.
      security: []
      responses:
        "200": {$ref: "#/components/responses/Healthy"}
        default: {$ref: "#/components/responses/Failure"}

components:
  securitySchemes:
    password: {type: http, scheme: basic}
    certificate: {type: mutualTLS}

  parameters:
    bucket_name: {name: bucket, in: path, required: true, schema: {type: string}}
    key_encoding:
      name: key_encoding
      in: query
      description: |
        With `base64`, the keys, sort keys and prefixes in the URL are in Base64, with either alphabet and with or without padding.
        Use it for binary keys, and for the keys `.` and `..`, which HTTP libraries remove from a path.
      schema: {enum: [percent, base64], default: percent}
    r:
      name: r
      in: query
      description: How many owners must answer a read. A write without a context reads first; that read by default needs no more owners than `w`.
      schema: {$ref: "#/components/schemas/Quorum"}
    w: {name: w, in: query, description: How many owners must hold a write., schema: {$ref: "#/components/schemas/Quorum"}}
    sloppy: {name: sloppy, in: query, description: Whether other nodes may stand in for owners. The bucket must allow it., schema: {type: boolean}}
    durability: {name: durability, in: query, schema: {enum: [commit, interval]}}
    only:
      name: only
      in: query
      description: With `keys`, the answer is a KeyPage. With `count`, it is a CountPage, and `limit` has no effect.
      schema: {enum: [keys, count]}
    limit: {name: limit, in: query, description: The most records of a page., schema: {type: integer, format: int32, minimum: 1, maximum: 1000, default: 1000}}
    cursor: {name: cursor, in: query, description: The cursor of the page before. Keep the other parameters., schema: {type: string}}
    part: {name: part, in: query, description: "Which of the `parts` readers this is, from 1.", schema: {type: integer, format: int32, minimum: 1, default: 1}}
    parts: {name: parts, in: query, description: How many readers share the bucket., schema: {type: integer, format: int32, minimum: 1, default: 1}}
    write_context:
      name: Coterie-Context
      in: header
      description: |
        The write replaces exactly the values that the read with this context has seen. Values written since stay as siblings;
        in a linearizable bucket, the write then fails with `condition_failed`. The context `none` has seen nothing.
        In an `lww` bucket, the later write wins whatever it has seen.
        Without this header, the write replaces the values that the key has now.
      schema: {$ref: "#/components/schemas/Context"}
    session:
      name: Coterie-Session
      in: header
      description: |
        The token of a session (docs/guides/sessions.md), or `none` to begin one. The answer has the next token.
        Several tokens may be joined with periods or commas, or be sent as several lines.
        Requests that read and write no eventual records only pass the token on.
      schema: {type: string, maxLength: 24576}
    if_match:
      name: If-Match
      in: header
      description: In a linearizable bucket, the record must have one of these ETags. With `*`, it must exist.
      schema: {type: string}
    if_none_match:
      name: If-None-Match
      in: header
      description: In a linearizable bucket, the record must have none of these ETags. With `*`, it must not exist.
      schema: {type: string}
    write_precheck: {name: precheck, in: query, schema: {$ref: "#/components/schemas/Precheck"}}

  headers:
    Context: {required: true, schema: {$ref: "#/components/schemas/Context"}}
    ETag: {description: "In a linearizable bucket, the record's revision in quotes. An absent record has the revision 0.", schema: {type: string, pattern: '^"[0-9]+"$'}}
    Session: {description: The next token; present if the request had one., schema: {type: string, pattern: "^[A-Za-z0-9._-]+$", maxLength: 3000}}
    Weak: {description: Present if fewer owners took part than the bucket asks for., schema: {const: "true"}}
    Warning: {description: "A text for people. It names a likely mistake, such as bounds that cannot match, or the use of a linearizable Redis database, whose keys this port does not serve.", schema: {type: string}}
    StandIns: {description: Present if other nodes stood in for owners., schema: {type: string, pattern: "^[0-9]+$"}}

  responses:
    Written:
      description: The write is acknowledged.
      headers:
        Coterie-Context: {$ref: "#/components/headers/Context"}
        Coterie-Warning: {$ref: "#/components/headers/Warning"}
        Coterie-Session: {$ref: "#/components/headers/Session"}
        Coterie-Siblings: {required: true, description: How many values the key has now., schema: {type: string, pattern: "^[0-9]+$"}}
        Coterie-Weak: {$ref: "#/components/headers/Weak"}
        Coterie-Stand-Ins: {$ref: "#/components/headers/StandIns"}
        ETag: {$ref: "#/components/headers/ETag"}
    Found:
      description: A page of a query. It may be short or empty although more follow.
      headers:
        Coterie-Weak: {$ref: "#/components/headers/Weak"}
        Coterie-Warning: {$ref: "#/components/headers/Warning"}
        Coterie-Session: {$ref: "#/components/headers/Session"}
      content:
        application/json:
          schema:
            anyOf:
              - $ref: "#/components/schemas/Page"
              - $ref: "#/components/schemas/KeyPage"
              - $ref: "#/components/schemas/CountPage"
    Feed:
      description: |
        One JSON document on each line. A page comes at least every 5 seconds, so longer silence means a broken connection.
        A Failure is the last line; if it is `retryable`, or if the connection breaks, go on at any node with the last cursor.
      content:
        application/x-ndjson: {schema: {$ref: "#/components/schemas/FeedLine"}}
    Reader:
      description: The stored cursor.
      content:
        application/json:
          schema:
            type: object
            required: [cursor, revision]
            properties:
              cursor: {type: string}
              revision: {$ref: "#/components/schemas/Int64"}
    Healthy:
      description: All is well.
      headers:
        Coterie-Node: {description: "The id of this node. A client compares it with `/v1/nodes` before it sends a password.", schema: {type: string}}
      content:
        application/json:
          schema:
            type: object
            required: [status]
            properties:
              status: {const: ok}
    Failure:
      description: |
        | status | codes |
        |---|---|
        | 400, 405, 408, 501 | `invalid_argument`, `wrong_context`, `corrupt` (a damaged context or cursor), `expired` (a slow client) |
        | 401, 403 | `unauthenticated`, `forbidden` |
        | 404 | `not_found`, `unknown_bucket` |
        | 409 | `too_many_siblings`, `wrong_type`, `overflow`, `refused` |
        | 412 | `condition_failed` |
        | 413, 431 | `too_large` |
        | 429 | `overloaded` with the reason `rate_limited`: nothing was executed; wait, because other nodes refuse too |
        | 503 | `unavailable`, `overloaded`, `expired`: nothing was executed; try another node |
        | 504 | `unknown_outcome`: the write may have been executed |
        | 507 | `read_only`, `hints_full`, `refused` (the bucket is at its size limit) |
        | 500 | `unsupported_version` (a node runs an older release), and any other |
      headers:
        Retry-After: {description: "The seconds to wait, rounded up. Present with 429, and with a 503 whose error has `retry_after_ms`.", schema: {type: string, pattern: "^[0-9]+$"}}
        Coterie-Warning: {$ref: "#/components/headers/Warning"}
        Coterie-Session: {$ref: "#/components/headers/Session"}
      content:
        application/json: {schema: {$ref: "#/components/schemas/Failure"}}

  schemas:
    Bytes:
      oneOf:
        - type: string
        - type: object
          required: [base64]
          additionalProperties: false
          properties:
            base64: {type: string}
    Int64: {type: string, pattern: "^-?[0-9]+$"}
    Int64Input:
      oneOf: [{$ref: "#/components/schemas/Int64"}, {type: integer, format: int64}]
    Context: {type: string, pattern: "^[A-Za-z0-9+/_=-]+$", description: Opaque and never empty. It is valid only for its key.}
    Quorum:
      description: A number of owners, or a word. `local` is a majority in the site of the node that gets the request.
      oneOf: [{type: integer, format: int32, minimum: 1}, {enum: [quorum, all, local, each]}]
    TimeToLive: {type: integer, format: int64, minimum: 1, description: "In milliseconds. Without it, the bucket's default applies."}
    Precheck:
      description: >-
        The write fails with `condition_failed` if a conflicting write was acknowledged before. In an eventual bucket, two writes at the same time may both pass.
        `unchanged` needs a context: the record has a value, and nobody has written it since that read. `absent` is for a put: the record has no value.
      enum: [unchanged, absent]
    Expiry: {type: integer, format: int64, description: Milliseconds since 1970. Absent if the value never expires.}

    Failure:
      type: object
      required: [error]
      properties:
        error: {$ref: "#/components/schemas/Error"}
    Error:
      type: object
      required: [code, message, executed, retryable]
      properties:
        code: {type: string}
        message: {type: string}
        executed: {enum: ["no", unknown], description: "With `unknown`, the write may have been executed, or may still be."}
        retryable: {type: boolean, description: "True if it is safe to repeat the request, and it may succeed later or at another node."}
        retry_after_ms: {type: integer, format: int64, description: How long to wait before the request is repeated.}
        reason: {type: string, description: "`rate_limited` if the bucket is above its rate limit, and `bad_session` if the client must begin a new session. Further reasons may be added."}

    Record:
      type: object
      required: [key, sort_key, context, values]
      properties:
        key: {$ref: "#/components/schemas/Bytes"}
        sort_key: {$ref: "#/components/schemas/Bytes"}
        context: {$ref: "#/components/schemas/Context"}
        values: {type: array, description: "None if the key is absent, and several if it has siblings.", items: {$ref: "#/components/schemas/Value"}}
        revision: {description: In a linearizable bucket. An absent record has "0"., $ref: "#/components/schemas/Int64"}
        weak: {const: true, description: Fewer owners answered than the bucket asks for.}
        stand_ins: {type: integer, format: int32, description: How many other nodes answered for owners. Absent if none did.}
    Value:
      oneOf:
        - $ref: "#/components/schemas/Text"
        - $ref: "#/components/schemas/Counter"
        - $ref: "#/components/schemas/Set"
        - $ref: "#/components/schemas/Map"
    Text:
      type: object
      description: Any bytes. This is the only type outside of buckets that merge.
      required: [type, value]
      properties:
        type: {const: text}
        value: {$ref: "#/components/schemas/Bytes"}
        timestamp: {description: A later write has a greater number. Absent in linearizable buckets., $ref: "#/components/schemas/Int64"}
        expires_ms: {$ref: "#/components/schemas/Expiry"}
    Counter:
      type: object
      required: [type, value]
      properties:
        type: {const: counter}
        value: {$ref: "#/components/schemas/Int64"}
        expires_ms: {$ref: "#/components/schemas/Expiry"}
    Set:
      type: object
      required: [type, members]
      properties:
        type: {const: set}
        members: {type: array, items: {$ref: "#/components/schemas/Bytes"}}
        expires_ms: {$ref: "#/components/schemas/Expiry"}
    Map:
      type: object
      required: [type, fields]
      properties:
        type: {const: map}
        fields:
          type: array
          items:
            oneOf:
              - type: object
                required: [field, type, value]
                properties:
                  field: {$ref: "#/components/schemas/Bytes"}
                  type: {const: text}
                  value: {$ref: "#/components/schemas/Bytes"}
              - type: object
                required: [field, type, value]
                properties:
                  field: {$ref: "#/components/schemas/Bytes"}
                  type: {const: counter}
                  value: {$ref: "#/components/schemas/Int64"}
        expires_ms: {$ref: "#/components/schemas/Expiry"}
    Page:
      type: object
      required: [records, cursor]
      properties:
        records: {type: array, items: {$ref: "#/components/schemas/Record"}}
        cursor: {type: [string, "null"], description: Null on the last page.}
        weak: {const: true, description: Fewer owners were asked than the bucket's R.}
    KeyPage:
      type: object
      required: [records, cursor]
      properties:
        records:
          type: array
          items:
            type: object
            required: [key, sort_key]
            properties:
              key: {$ref: "#/components/schemas/Bytes"}
              sort_key: {$ref: "#/components/schemas/Bytes"}
        cursor: {type: [string, "null"], description: Null on the last page.}
        weak: {const: true, description: Fewer owners were asked than the bucket's R.}
    CountPage:
      type: object
      required: [count, cursor]
      properties:
        count: {type: integer, format: int64, description: The records of this page. Add up the counts of all pages.}
        cursor: {type: [string, "null"], description: Null on the last page.}
        weak: {const: true, description: Fewer owners were asked than the bucket's R.}
    Deleted:
      type: object
      required: [deleted, done]
      properties:
        deleted: {type: integer, format: int64, description: How many records this request has deleted.}
        done: {type: boolean}
        weak: {const: true, description: "Under last write wins, owners that did not answer may hold further records."}
        next:
          description: Present unless it is `done`. All records below this sort key are deleted. Pass it as `from`, unless it is empty.
          $ref: "#/components/schemas/Bytes"

    Index:
      type: object
      required: [name, fields, terms]
      properties:
        name: {type: string}
        fields: {type: array, description: "Paths such as `address.city`. The field `.` is the value itself, or the members of a set.", items: {type: string}}
        terms:
          description: An index with `hashed` terms finds only equal values. With `shown`, the terms are readable also on the disks of nodes that encrypt.
          enum: [plain, shown, hashed]
        types: {type: array, description: "How each field is compared. Absent if all are `any`.", items: {enum: [any, number, time, nocase]}}
        same_element: {type: string, description: The path of the array in which the fields must match in one element. Absent if they need not.}
    Query:
      type: object
      description: The fields mean what the parameters of the GET mean. A null is allowed only as an element of `equal`.
      additionalProperties: false
      properties:
        equal: {type: array, maxItems: 4, items: {anyOf: [{$ref: "#/components/schemas/QueryValue"}, {type: "null"}]}}
        from: {$ref: "#/components/schemas/QueryValue"}
        to: {$ref: "#/components/schemas/QueryValue"}
        through: {$ref: "#/components/schemas/QueryValue"}
        prefix: {$ref: "#/components/schemas/Bytes"}
    QueryValue:
      description: It matches only values of its own type. Integers of 64 bits stay exact.
      anyOf: [{$ref: "#/components/schemas/Bytes"}, {type: integer, format: int64}, {type: number, format: double}, {type: boolean}]

    Operations: {type: array, minItems: 1, items: {$ref: "#/components/schemas/Operation"}}
    Operation:
      oneOf:
        - type: object
          required: [op]
          additionalProperties: false
          properties:
            op: {enum: [read, remove_key, persist]}
        - type: object
          required: [op, value]
          additionalProperties: false
          properties:
            op: {const: set_text}
            value: {$ref: "#/components/schemas/Bytes"}
        - type: object
          required: [op, amount]
          additionalProperties: false
          properties:
            op: {const: add}
            amount: {$ref: "#/components/schemas/Int64Input"}
        - type: object
          required: [op, member]
          additionalProperties: false
          properties:
            op: {enum: [add_member, remove_member]}
            member: {$ref: "#/components/schemas/Bytes"}
        - type: object
          required: [op, field, value]
          additionalProperties: false
          properties:
            op: {const: set_field}
            field: {$ref: "#/components/schemas/Bytes"}
            value: {$ref: "#/components/schemas/Bytes"}
        - type: object
          required: [op, field, amount]
          additionalProperties: false
          properties:
            op: {const: add_to_field}
            field: {$ref: "#/components/schemas/Bytes"}
            amount: {$ref: "#/components/schemas/Int64Input"}
        - type: object
          required: [op, field]
          additionalProperties: false
          properties:
            op: {const: remove_field}
            field: {$ref: "#/components/schemas/Bytes"}
        - type: object
          required: [op, ms]
          additionalProperties: false
          properties:
            op: {enum: [expire_in, expire_at]}
            ms: {type: integer, format: int64, minimum: 0, description: "Milliseconds from now, or since 1970. A time that can only be meant in seconds is refused."}
    Changed:
      type: object
      required: [results]
      properties:
        results:
          type: array
          description: One for each operation.
          items:
            type: object
            required: [outcome]
            properties:
              outcome: {description: 'The new count after an addition. Otherwise "1" if something changed, and "0" if not.', $ref: "#/components/schemas/Int64"}
              value: {description: "For `read`, if the key has a value.", $ref: "#/components/schemas/Value"}
        version: {description: "Stands for this change in `Coterie-At-Least`.", $ref: "#/components/schemas/Context"}
        weak: {const: true}
        stand_ins: {type: integer, format: int32}

    BatchRequest:
      type: object
      description: The fields mean what the parameters, header and body of the single request mean.
      required: [op, key]
      additionalProperties: false
      properties:
        op: {enum: [get, put, delete, change]}
        key: {$ref: "#/components/schemas/Bytes"}
        sort_key: {$ref: "#/components/schemas/Bytes"}
        context: {$ref: "#/components/schemas/Context"}
        value: {description: A put needs it., $ref: "#/components/schemas/Bytes"}
        ttl_ms: {$ref: "#/components/schemas/TimeToLive"}
        operations: {description: A change needs them., $ref: "#/components/schemas/Operations"}
        expires_ms: {type: integer, format: int64, minimum: 1, description: "For a put, in place of `ttl_ms`: the time of expiry, in milliseconds since 1970."}
        precheck: {$ref: "#/components/schemas/Precheck"}
    BatchResult:
      type: object
      description: It has exactly one of these fields. The get of an absent key has a record without values.
      minProperties: 1
      maxProperties: 1
      properties:
        record: {$ref: "#/components/schemas/Record"}
        written: {$ref: "#/components/schemas/Written"}
        changed: {$ref: "#/components/schemas/Changed"}
        error: {$ref: "#/components/schemas/Error"}
    Written:
      type: object
      required: [context, siblings]
      properties:
        context: {$ref: "#/components/schemas/Context"}
        siblings: {type: integer, format: int32}
        revision: {$ref: "#/components/schemas/Int64"}
        weak: {const: true}
        stand_ins: {type: integer, format: int32}

    Transaction:
      type: object
      required: [steps]
      additionalProperties: false
      properties:
        steps: {type: array, minItems: 1, maxItems: 16384, items: {$ref: "#/components/schemas/Step"}}
        after_revision:
          description: Waits until the partition key's revision is greater than this, or for `wait_ms`, and then reads. All steps must read, and have the same `key`.
          $ref: "#/components/schemas/Int64Input"
        wait_ms: {type: integer, format: int64, minimum: 0, maximum: 60000, description: The default is 5000.}
    Step:
      type: object
      required: [op, key]
      additionalProperties: false
      properties:
        op:
          enum: [read, put, delete, add, append, expire, clear]
          description: "`add` treats the value as a decimal number. `clear` deletes all records of the partition key."
        key: {$ref: "#/components/schemas/Bytes"}
        sort_key: {$ref: "#/components/schemas/Bytes"}
        value: {description: "`put` and `append` need it.", $ref: "#/components/schemas/Bytes"}
        amount: {description: "`add` needs it.", $ref: "#/components/schemas/Int64Input"}
        ttl_ms: {type: integer, format: int64, minimum: 0, description: "For `put`, 0 or none means the bucket's default. `expire` needs it, and 0 means never."}
        if:
          type: object
          description: Exactly one condition. Only `at_least` and `at_most` can be combined.
          minProperties: 1
          maxProperties: 2
          additionalProperties: false
          properties:
            present: {type: boolean}
            revision: {description: '"0" stands for an absent record.', $ref: "#/components/schemas/Int64Input"}
            value: {$ref: "#/components/schemas/Bytes"}
            at_least: {description: "The record has a decimal number, as for `add`, and it is at least this one. An absent record counts as 0, and any other value is an error. No earlier step may change the record.", $ref: "#/components/schemas/Int64Input"}
            at_most: {description: "The upper bound, like `at_least`.", $ref: "#/components/schemas/Int64Input"}
    Applied:
      type: object
      required: [applied, records]
      properties:
        applied: {type: boolean}
        failed: {type: integer, format: int32, description: "If not applied, the index of the first step whose condition did not hold."}
        revision: {description: "Of the partition key, if all steps have the same one and there are at most 1,000.", $ref: "#/components/schemas/Int64"}
        records:
          type: array
          description: The record of each step after that step, or as it is if nothing was applied.
          items:
            type: object
            required: [present, revision]
            properties:
              present: {type: boolean}
              revision: {$ref: "#/components/schemas/Int64"}
              value: {description: "Absent if the record is, or if this step has just put it.", $ref: "#/components/schemas/Bytes"}
              expires_ms: {$ref: "#/components/schemas/Expiry"}

    FeedLine:
      oneOf: [{$ref: "#/components/schemas/FeedPage"}, {$ref: "#/components/schemas/Failure"}]
    FeedPage:
      type: object
      required: [events, cursor, pass, caught_up]
      properties:
        events: {type: array, items: {$ref: "#/components/schemas/FeedEvent"}}
        cursor: {type: string, description: Keep it once you have handled the events.}
        pass: {description: "A random number that is new for a new cursor, and with each gap.", $ref: "#/components/schemas/Int64"}
        caught_up: {type: boolean, description: True once all changes from before the stream's start have been delivered.}
        trouble: {description: Present while too few nodes answer. The node keeps trying., $ref: "#/components/schemas/Error"}
    FeedEvent:
      oneOf:
        - type: object
          description: The record now has these values. If there are none, it is deleted.
          required: [kind, partition, key, sort_key, context, values]
          properties:
            kind: {const: record}
            partition: {type: integer, format: int32}
            key: {$ref: "#/components/schemas/Bytes"}
            sort_key: {$ref: "#/components/schemas/Bytes"}
            context: {$ref: "#/components/schemas/Context"}
            values: {type: array, items: {$ref: "#/components/schemas/Value"}}
            revision: {$ref: "#/components/schemas/Int64"}
            redis_type: {type: string, description: For data of a linearizable Redis database.}
            entry:
              type: array
              description: The names and values of an entry of a Redis stream.
              items: {type: array, minItems: 2, maxItems: 2, items: {$ref: "#/components/schemas/Bytes"}}
        - type: object
          description: All records of this Redis key are deleted.
          required: [kind, partition, key]
          properties:
            kind: {const: key_deleted}
            partition: {type: integer, format: int32}
            key: {$ref: "#/components/schemas/Bytes"}
        - type: object
          description: Changes may have been missed. All present records follow, and then `complete`.
          required: [kind, cause]
          properties:
            kind: {const: gap}
            cause: {type: string}
        - type: object
          description: All present records have been delivered. Drop those that no page with this `pass` has brought.
          required: [kind, ends_gap]
          properties:
            kind: {const: complete}
            ends_gap: {type: boolean}

    Bucket:
      type: object
      required: [name, kind, feed]
      properties:
        name: {type: string}
        kind: {enum: [eventual, linearizable]}
        resolver: {enum: [siblings, lww, merge], description: Of an eventual bucket.}
        feed: {type: boolean}
        redis_database: {type: integer, format: int32, description: Present if Redis clients can select the bucket.}
        default_ttl_ms: {type: integer, format: int64, description: "The bucket's default time to live in milliseconds, or 0 if it has none. The list of buckets lacks this field."}
    Node:
      type: object
      required: [id, self, state, site, address]
      properties:
        id: {type: string}
        self: {type: boolean, description: True for the node that answers.}
        state: {enum: [alive, suspect, dead, left]}
        site: {type: string}
        build: {type: string, description: "The version that it runs, or empty if that is unknown."}
        address: {type: [string, "null"], description: "The host and port of its HTTP port, or null if it has none, or if it is unknown."}
