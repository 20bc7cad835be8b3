#include "node/control/recovery/mark_keeper.h"

#include "base/limits.h"
#include "node/common/identity.h"

namespace coterie {
namespace {

constexpr const char* marks_path = "marks";

}  // namespace

Result<void> MarkKeeper::open() {
  const auto bytes = read_file(seams_.files.blocking(), marks_path);
  if (!bytes) return std::unexpected(bytes.error());
  if (!*bytes) return {};
  const auto decoded = marks_.decode(**bytes);
  if (decoded || decoded.error().code != ErrorCode::corrupt) return decoded;
  // A corrupt "marks" file is not fatal, because other nodes remember the same marks.
  seams_.log.error("marks", decoded.error().message + "; the node makes a new one");
  return {};
}

std::optional<wire::LifeMark> MarkKeeper::take(const wire::LifeMark& told) {
  if (!seams_.takes_marks) return std::nullopt;
  const auto* known = told.is_recovering ? marks_.find(told.node) : &marks_.take(told);
  const auto out = known == nullptr ? std::nullopt : std::optional(*known);
  if (marks_.has_weighty_change()) keep();
  return out;
}

void MarkKeeper::on_interval() {
  if (++intervals_ % limits::marks_kept_every == 0) keep();
}

void MarkKeeper::keep() {
  if (!marks_.has_changed()) return;
  seams_.files.replace(marks_path, marks_.encode(), [this](const Result<void>& kept) {
    if (!kept) seams_.log.warn("marks", kept.error().message);
  });
}

}  // namespace coterie
