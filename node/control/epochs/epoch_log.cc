#include "node/control/epochs/epoch_log.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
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

std::string epoch_path(EpochNumber number) {
  return std::string(directory) + "/" + name_of(number);
}

Result<void> write_epoch(FileSystem& files, const std::string& path, BytesView content) {
  const std::string fresh = std::string(directory) + "/new";
  if (auto wrote = write_file(files, fresh, content); !wrote) return wrote;
  if (auto renamed = files.rename(fresh, path); !renamed) return renamed;
  if (auto synced = files.sync_directory(std::string(directory)); !synced) return synced;
  // Storing the first epoch also creates the epoch directory, so sync its parent, too.
  return files.sync_directory("");
}

bool is_epoch_name(const std::string& name) {
  return name.starts_with(prefix) && name.size() == prefix.size() + 33;
}

}  // namespace

Result<void> EpochLog::open() {
  FileSystem& files = files_.blocking();
  if (auto made = files.make_directory(std::string(directory)); !made) return made;
  auto names = files.list(std::string(directory));
  if (!names) return std::unexpected(names.error());
  std::erase_if(*names, [](const std::string& name) { return !is_epoch_name(name); });
  if (names->empty()) return {};
  const std::string path = std::string(directory) + "/" + names->back();
  const auto bytes = read_file(files, path);
  if (!bytes) return std::unexpected(bytes.error());
  auto epoch = decode_epoch(bytes->value_or(Bytes{}));
  if (!epoch) {
    return fail(epoch.error().code, path + ": " + epoch.error().message +
                                        "; copy the file from another node of the cluster");
  }
  names->pop_back();
  for (const std::string& name : *names) {
    const auto older = read_file(files, std::string(directory) + "/" + name);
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

void EpochLog::find(EpochNumber number,
                    std::move_only_function<void(std::shared_ptr<const Epoch>)> done) const {
  if (newest_ == nullptr || number > newest_->number()) return done(nullptr);
  if (number == newest_->number()) return done(newest_);
  const auto bytes = std::make_shared<Bytes>();
  files_.run(
      [number, bytes](FileSystem& files) {
        *bytes = read_file(files, epoch_path(number)).value_or(std::nullopt).value_or(Bytes());
        return Result<void>();
      },
      [bytes, then = std::move(done)](const Result<void>& read) mutable {
        if (!read) return then(nullptr);
        auto epoch = decode_epoch(*bytes);
        then(epoch ? std::make_shared<const Epoch>(*std::move(epoch)) : nullptr);
      });
}

void EpochLog::add(std::shared_ptr<const Epoch> epoch, FileJobs::Done done) {
  check(!is_storing_, "one epoch is stored at a time");
  if (newest_ != nullptr && epoch->number() <= newest_->number()) {
    if (epoch->number() == newest_->number() && epoch->hash() != newest_->hash()) {
      return done(
          fail(ErrorCode::refused, "this node knows a different epoch with the same number"));
    }
    return done({});
  }
  if (newest_ != nullptr && epoch->cluster() != newest_->cluster()) {
    return done(fail(ErrorCode::refused, "the epoch belongs to another cluster"));
  }
  is_storing_ = true;
  auto write = [path = epoch_path(epoch->number()), bytes = encode_epoch(*epoch)](
                   FileSystem& files) { return write_epoch(files, path, bytes); };
  files_.run(std::move(write),
             [this, stored = std::move(epoch), then = std::move(done)](Result<void> kept) mutable {
               is_storing_ = false;
               if (kept) {
                 take(std::move(stored));
                 remove_old_files();
               }
               then(std::move(kept));
             });
}

void EpochLog::remove_old_files() {
  for (; dispensable_.size() > kept_most; dispensable_.pop_front()) {
    // A file that stays is found again at the next start.
    files_.run([number = dispensable_.front()](
                   FileSystem& files) { return files.remove(epoch_path(number)); },
               [](const Result<void>&) {});
  }
}

}  // namespace coterie
