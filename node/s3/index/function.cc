#include "node/s3/index/function.h"

#include <array>

#include "node/s3/index/restore.h"
#include "node/s3/index/serve.h"
#include "ring/file_restore.h"

namespace coterie::s3 {
namespace {

template <class Call>
Result<Bytes> run_call(Index& index, BytesView arguments) {
  const auto call = decoded<Call>(arguments);
  if (!call) return fail(ErrorCode::invalid_argument, "a call of the index is malformed");
  if (Call::Is::reach == Reach::bucket && !(index.stored_head() && index.head().is_open)) {
    return encoded(Failure{Fault::no_such_bucket});
  }
  // A failure is a reply, not an error. So it does not count as a fault of the cluster.
  const auto reply = serve(index, *call);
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

const CallRow* row_for(BytesView arguments) {
  static constexpr auto rows = rows_of(Calls());
  static constexpr CallRow restore{serve_restore, Use::changes};
  if (arguments.starts_with(file_restore::request_mark)) return &restore;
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
  return {.name = function_name, .run = run_on_index, .only_reads = only_reads_index};
}

}  // namespace coterie::s3
