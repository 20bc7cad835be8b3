#include "node/ports/s3/index/function.h"

#include <array>
#include <type_traits>

#include "base/wire/file_index.h"
#include "node/ports/s3/index/restore.h"
#include "node/ports/s3/index/serve.h"

namespace coterie::s3 {
namespace {

template <class Call, class... Others>
constexpr bool is_among = (std::is_same_v<Call, Others> || ...);

template <class Call>
Outcome<void> check_call(Index& index, const Call& call) {
  if (Call::Is::reach == Reach::bucket && !index.is_open()) return refusal(Fault::no_such_bucket);
  // An earlier release says in the call that its client has no grant.
  if constexpr (requires { call.needs_public; }) {
    if (!index.asker() && call.needs_public) {
      index.set_asker(
          {{.action = is_among<Call, List> ? Action::list_objects : Action::get_object}});
      if (index.head().features.has_policy) return refusal(Fault::access_denied);
    }
  }
  // Read and Delete check the rights themselves, for each object.
  if (!index.is_open() || is_among<Call, Read, Delete>) return {};
  if (const auto& asker = index.asker()) {
    return asker->action == Action::none ? Outcome<void>()
                                         : index.permit({asker->action, asker->name});
  }
  const bool is_for_client = Call::Is::reach == Reach::bucket || is_among<Call, DeleteBucket>;
  return is_for_client && !is_among<Call, ReadBucket, Renew, Expire> ? index.permit({})
                                                                     : Outcome<void>();
}

template <class Call>
Result<Bytes> run_call(Index& index, BytesView arguments) {
  auto envelope = decoded<Envelope<Call>>(arguments);
  if (!envelope) return fail(ErrorCode::invalid_argument, "a call of the index is malformed");
  index.set_asker(std::move(envelope->asker));
  // A failure is a reply, not an error. So it does not count as a fault of the cluster.
  if (auto fine = check_call(index, envelope->call); !fine) return encoded(fine.error());
  const auto reply = serve(index, envelope->call);
  return reply ? encoded(*reply, Bytes(1, '\0')) : encoded(reply.error());
}

struct CallRow {
  Result<Bytes> (*run)(Index&, BytesView);
  Use use;
};

template <class... Call>
constexpr auto rows_of(CallList<Call...> /*calls*/) {
  return std::array{CallRow{run_call<Call>, Call::Is::use}...};
}

/// Also removes the format_2_mark from the arguments.
const CallRow* row_for(BytesView& arguments) {
  static constexpr auto rows = rows_of(Calls());
  static constexpr CallRow restore{serve_restore, Use::changes};
  static constexpr CallRow limit{serve_limit, Use::changes};
  if (arguments.starts_with(file_restore::request_mark)) return &restore;
  if (arguments.starts_with(file_limit_mark)) return &limit;
  if (arguments.starts_with(format_2_mark)) arguments.remove_prefix(1);
  const std::size_t number = ByteReader(arguments).u8();
  return arguments.empty() || number >= rows.size() ? nullptr : &rows[number];
}

Result<Bytes> run_on_index(registers::Draft& draft, BytesView arguments) {
  const CallRow* row = row_for(arguments);
  if (row == nullptr) return fail(ErrorCode::unsupported_version, "this node lacks an S3 call");
  Index index(draft);
  auto result = row->run(index, arguments.substr(1));
  if (auto fine = index.finish(); !fine) return std::unexpected(fine.error());
  return result;
}

bool only_reads_index(BytesView arguments) {
  const CallRow* row = row_for(arguments);
  return row == nullptr || row->use == Use::reads;
}

}  // namespace

registers::Function index_function() {
  return {.name = function_name,
          .run = run_on_index,
          .only_reads = only_reads_index,
          .right = registers::Function::Right::admin};
}

}  // namespace coterie::s3
