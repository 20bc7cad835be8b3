#include <array>
#include <cstdint>

#include "base/codec.h"
#include "bench/protocols/mongo_message.h"
#include "bench/protocols/protocol.h"
#include "bench/protocols/receive_buffer.h"

namespace coterie::bench {
namespace {

constexpr std::uint32_t mongo_op_msg = 2013;
// The length, two ids, the operation, the flags, and the kind of the only section.
constexpr std::size_t mongo_head_bytes = 21;
constexpr std::size_t mongo_message_bytes_most = 48'000'000;  // MongoDB's own limit

class MongoProtocol final : public Protocol {
 public:
  void read(std::string_view key, std::string& out) override {
    out += mongo_message(BsonDocument()
                             .text("find", "records")
                             .document("filter", BsonDocument().text("_id", key))
                             .number("limit", 1)
                             .flag("singleBatch", true)
                             .document("readConcern", BsonDocument().text("level", "majority"))
                             .text("$db", "bench"));
  }

  void write(std::string_view key, std::string_view value, std::string& out) override {
    const std::array updates{BsonDocument()
                                 .document("q", BsonDocument().text("_id", key))
                                 .document("u", BsonDocument().binary("value", value))
                                 .flag("upsert", true)};
    out += mongo_message(
        BsonDocument()
            .text("update", "records")
            .array("updates", updates)
            .document("writeConcern", BsonDocument().text("w", "majority").flag("j", true))
            .text("$db", "bench"));
  }

  void feed(std::string_view bytes) override { received_.add(bytes); }

  [[nodiscard]] Result<std::optional<Answer>> next() override {
    const auto reply = first_mongo_reply(received_.rest());
    if (!reply) return std::unexpected(reply.error());
    if (!*reply) return std::nullopt;
    const BsonValue body = (*reply)->body;
    const BsonValue cursor = body["cursor"];
    Answer answer{.is_missing = cursor.exists() && !cursor["firstBatch"]["0"].exists()};
    // A reply with "ok" may still report that the write failed, or did not reach a majority.
    if (!body["ok"].is_true()) {
      answer.refusal = body["errmsg"].text();
    } else if (const BsonValue errors = body["writeErrors"]; errors.exists()) {
      answer.refusal = errors["0"]["errmsg"].text();
    } else if (const BsonValue error = body["writeConcernError"]; error.exists()) {
      answer.refusal = error["errmsg"].text();
    }
    received_.use((*reply)->message_bytes);
    return answer;
  }

 private:
  ReceiveBuffer received_;
};

}  // namespace

std::string mongo_message(const BsonDocument& command) {
  const std::string body = command.bytes();
  std::string out;
  ByteWriter writer(out);
  writer.u32(static_cast<std::uint32_t>(mongo_head_bytes + body.size()));
  writer.u64(0);  // the two ids are not needed, because replies arrive in order
  writer.u32(mongo_op_msg);
  writer.u32(0);
  writer.u8(0);
  writer.raw(body);
  return out;
}

Result<std::optional<MongoReply>> first_mongo_reply(std::string_view bytes) {
  const auto malformed = [] { return fail(ErrorCode::corrupt, "this is no answer of MongoDB"); };
  if (bytes.size() < mongo_head_bytes) return std::nullopt;
  ByteReader reader(bytes);
  const std::size_t length = reader.u32();
  reader.u64();
  if (length < mongo_head_bytes || length > mongo_message_bytes_most ||
      reader.u32() != mongo_op_msg || reader.u32() != 0 || reader.u8() != 0) {
    return malformed();
  }
  if (bytes.size() < length) return std::nullopt;
  const BsonValue body = BsonValue::of_document(reader.raw(length - mongo_head_bytes));
  if (!body["ok"].exists()) return malformed();
  return MongoReply{.body = body, .message_bytes = length};
}

std::unique_ptr<Protocol> mongo_protocol() {
  return std::make_unique<MongoProtocol>();
}

}  // namespace coterie::bench
