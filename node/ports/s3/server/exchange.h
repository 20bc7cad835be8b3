#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "node/ports/s3/formats/xml.h"
#include "node/ports/s3/server/caller.h"
#include "node/ports/s3/server/connection.h"
#include "node/ports/s3/server/operations.h"
#include "node/ports/s3/server/pump.h"
#include "node/ports/s3/server/target.h"
#include "node/ports/s3/store/download.h"

namespace coterie::s3 {

/// One request and its answer. It finds the operation, checks the rights, and calls the handler,
/// for which it then does all that takes time. Any failure becomes the answer. Once the request is
/// answered or cancelled, no callback is called.
class Exchange {
 public:
  Exchange(Context& context, Connection& connection, Request request);

  // The connection calls these functions.
  void start();
  /// Says that more of the body has arrived, or that the client has read the answer so far.
  void advance();
  void cancel();

  // Handlers call the rest.
  [[nodiscard]] Context& context() const { return context_; }
  [[nodiscard]] Connection& connection() const { return connection_; }
  [[nodiscard]] const Request& request() const { return request_; }
  [[nodiscard]] const std::string& bucket_name() const { return target_.bucket; }
  [[nodiscard]] const std::string& name() const { return target_.name; }
  [[nodiscard]] const Caller& caller() const { return caller_; }
  /// Returns the body, for Needs::document. Its name is empty if there is no body.
  [[nodiscard]] Element& document() { return document_; }
  [[nodiscard]] const std::optional<VersionId>& version() const { return target_.version; }
  /// Returns the whole URL of the object.
  [[nodiscard]] std::string url() const {
    return url_of(request_, target_, connection_.is_encrypted());
  }
  /// Returns true if no grant allows the request, so that the bucket must.
  [[nodiscard]] bool needs_public() const { return !asker_.is_granted(); }
  /// Returns what the index must know to decide on another wish of this request.
  [[nodiscard]] Asker asker_for(std::string_view bucket, Action action,
                                std::string_view name) const;
  /// Returns true if the console has signed the URL, or if a CORS rule allows the header Origin.
  [[nodiscard]] bool is_allowed_page() const { return is_allowed_page_; }
  [[nodiscard]] const BucketClient& bucket() const { return *bucket_; }

  /// Returns true if the outcome is good. Otherwise it answers with the failure.
  template <class T>
  [[nodiscard]] bool accepts(const Outcome<T>& outcome) {
    if (!outcome) refuse(outcome.error());
    return outcome.has_value();
  }
  /// Checks the signature of a form, and takes the object's name from it.
  [[nodiscard]] bool accepts_form(const std::optional<Claim>& claim, Pairs fields);
  [[nodiscard]] const Pairs& form() const { return form_; }
  /// Shows the policy the ACL that this request sets, also if the body has it.
  void note_acl(Acl acl);
  /// Unlike call(), this passes a failure to `then`.
  template <class Call, class Then>
  void attempt(const BucketClient& bucket, Asker asker, const Call& call, Then then) {
    asker.confirmed_ms = confirmed_ms(context_.opener.view(), context_.store.clock);
    bucket.call(call, lifeline_.guard(std::move(then)), std::move(asker));
  }
  template <class Call, class Then>
  void attempt(const Call& call, Then then) {
    attempt(*bucket_, asker_, call, std::move(then));
  }
  template <class Call, class Then>
  void call(const BucketClient& bucket, const Call& call, Then then) {
    attempt(bucket, asker_, call, [this, kept = std::move(then)](auto reply) mutable {
      if (this->accepts(reply)) kept(*std::move(reply));
    });
  }
  template <class Call, class Then>
  void call(const Call& call, Then then) {
    this->call(*bucket_, call, std::move(then));
  }
  [[nodiscard]] bool has_slot() const { return slots().holds(connection_.id()); }
  void with_slot(std::move_only_function<void()> then);
  /// Calls `then` once bucket() is ready. That is so in all handlers that have an action.
  void with_bucket(std::move_only_function<void()> then);
  /// The same, but a request without a grant must first show that the bucket allows it. So a
  /// stranger takes no slot, and sends no body.
  void with_permission(std::move_only_function<void()> then);
  /// Calls `step` now, and whenever the connection or the download has made progress.
  void repeat(std::function<void()> step);
  /// An upload is abandoned unless the answer is a success.
  void begin_upload(UploadId id, std::uint64_t reserved);
  [[nodiscard]] Download& begin_download(const BucketClient& from, Found& found);
  /// Answers with the blocks of an object. The request must have a slot.
  void send_blocks(Read read, Found found, Response head);
  [[nodiscard]] TransferHooks hooks();
  /// Moves a source into the upload, if one has begun, or into memory.
  void receive(Source& source, BodyTerms terms,
               std::move_only_function<void(Received, Bytes)> then);
  /// If the answer takes long, this begins it with the status 200, and then sends spaces.
  void keep_client_waiting();

  /// Adds a header to whatever the answer will be.
  void add_header(std::string name, std::string value) {
    headers_.emplace_back(std::move(name), std::move(value));
  }
  void respond(Response response);
  void respond(XmlWriter& xml, Pairs headers = {});
  void refuse(Failure failure, Pairs headers = {});
  /// Sends the headers of an answer. The handler then sends a body of `length` bytes, and calls
  /// end().
  void begin_answer(Response response, std::optional<std::uint64_t> length);
  void end(int status);
  /// Writes the request to the audit log if it is an order, or if `status` is 403. end() does this.
  void audit(int status) const;

 private:
  void look_at_cors();
  void authorize();
  [[nodiscard]] bool accepts_claim(const std::optional<Claim>& claim);
  [[nodiscard]] bool is_from_unnamed_page() const;
  [[nodiscard]] Slots& slots() const;
  void prepare();
  void read_document();
  void pulse();

  Context& context_;
  Connection& connection_;
  Request request_;
  std::string id_;
  Target target_;
  const Operation* operation_ = nullptr;
  Caller caller_;
  Asker asker_;
  bool is_allowed_page_ = false;
  bool is_health_check_ = false;
  Pairs headers_;
  std::optional<BucketClient> bucket_;
  Element document_;
  Pairs form_;
  std::unique_ptr<Upload> upload_;
  std::unique_ptr<Download> download_;
  std::unique_ptr<Viewer> viewer_;
  std::unique_ptr<Pump> pump_;
  std::function<void()> step_;
  std::unique_ptr<Alarm> pulse_;
  Lifeline lifeline_;
};

}  // namespace coterie::s3
