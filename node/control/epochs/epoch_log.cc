#include "node/control/epochs/epoch_log.h"

#include <algorithm>
#include <utility>

#include "base/codec.h"
#include "node/common/identity.h"
#include "ring/epoch_codec.h"

namespace coterie {
namespace {

constexpr std::string_view directory = "epochs";
constexpr std::string_view prefix = "epoch-";

/// Returns the file name of an epoch. The number is written in fixed-width hexadecimal, so that the
/// names sort in numeric order.
std::string name_of(EpochNumber number) {
  return std::string(prefix) + to_hex(std::uint64_t{number.lineage}) + "-" + to_hex(number.number);
}

bool is_epoch_name(const std::string& name) {
  return name.starts_with(prefix) && name.size() == prefix.size() + 33;
}

}  // namespace

Result<void> EpochLog::open() {
  if (auto made = files_.make_directory(std::string(directory)); !made) return made;
  auto names = files_.list(std::string(directory));
  if (!names) return std::unexpected(names.error());
  std::erase_if(*names, [](const std::string& name) { return !is_epoch_name(name); });
  if (names->empty()) return {};
  const std::string path = std::string(directory) + "/" + names->back();
  const auto bytes = read_file(files_, path);
  if (!bytes) return std::unexpected(bytes.error());
  auto epoch = decode_epoch(bytes->value_or(Bytes{}));
  if (!epoch) {
    return fail(epoch.error().code, path + ": " + epoch.error().message +
                                        "; copy the file from another node of the cluster");
  }
  names->pop_back();
  for (const std::string& name : *names) {
    const auto older = read_file(files_, std::string(directory) + "/" + name);
    if (!older || !*older) continue;
    if (auto known = decode_epoch(**older)) take(std::make_shared<const Epoch>(*std::move(known)));
  }
  take(std::make_shared<const Epoch>(*std::move(epoch)));
  return {};
}

void EpochLog::take(std::shared_ptr<const Epoch> epoch) {
  if (newest_ != nullptr &&
      std::ranges::includes(epoch->members(), newest_->members(), {}, &Member::id, &Member::id)) {
    dispensable_.push_back(newest_->number());
  }
  newest_ = std::move(epoch);
  for (const Member& member : newest_->members()) ever_members_.insert(member.id);
}

std::vector<NodeId> EpochLog::former() const {
  std::vector<NodeId> out;
  for (const NodeId node : ever_members_) {
    if (newest_->member(node) == nullptr) out.push_back(node);
  }
  return out;
}

std::shared_ptr<const Epoch> EpochLog::find(EpochNumber number) const {
  if (newest_ == nullptr || number > newest_->number()) return nullptr;
  if (number == newest_->number()) return newest_;
  const auto bytes = read_file(files_, std::string(directory) + "/" + name_of(number));
  if (!bytes || !*bytes) return nullptr;
  auto epoch = decode_epoch(**bytes);
  return epoch ? std::make_shared<const Epoch>(*std::move(epoch)) : nullptr;
}

Result<void> EpochLog::add(std::shared_ptr<const Epoch> epoch) {
  if (newest_ != nullptr && epoch->number() <= newest_->number()) {
    if (epoch->number() == newest_->number() && epoch->hash() != newest_->hash()) {
      return fail(ErrorCode::refused, "this node knows a different epoch with the same number");
    }
    return {};
  }
  if (newest_ != nullptr && epoch->cluster() != newest_->cluster()) {
    return fail(ErrorCode::refused, "the epoch belongs to another cluster");
  }
  const std::string path = std::string(directory) + "/" + name_of(epoch->number());
  const std::string fresh = std::string(directory) + "/new";
  if (auto wrote = write_file(files_, fresh, encode_epoch(*epoch)); !wrote) return wrote;
  if (auto renamed = files_.rename(fresh, path); !renamed) return renamed;
  if (auto synced = files_.sync_directory(std::string(directory)); !synced) return synced;
  // Storing the first epoch also creates the epoch directory, so sync its parent, too.
  if (auto synced = files_.sync_directory(""); !synced) return synced;
  take(std::move(epoch));
  for (; dispensable_.size() > kept_most; dispensable_.pop_front()) {
    // A file that stays is found again at the next start.
    (void)files_.remove(std::string(directory) + "/" + name_of(dispensable_.front()));
  }
  return {};
}

}  // namespace coterie
