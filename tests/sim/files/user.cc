#include "tests/sim/files/user.h"

#include <algorithm>
#include <utility>

#include "base/text/text.h"

namespace coterie::sim {
namespace {

using s3::Fault;

constexpr std::size_t object_bytes_most = 600;
constexpr std::size_t inline_bytes_most = 40;

s3::Stamp stamp_of(FileJournal::Version version, std::size_t bytes) {
  return {.bytes = bytes, .md5 = std::to_string(version)};
}

/// The ETag of a multipart upload is a hash. So its version is in the metadata.
FileJournal::Version version_of(const s3::Object& object) {
  const auto& headers = object.attributes.headers;
  return *whole_number(headers.empty() ? object.stamp.md5 : headers.front().second);
}

bool is_absence(Fault fault) {
  return fault == Fault::no_such_key || fault == Fault::no_such_bucket;
}

}  // namespace

FileUser::FileUser(const s3::StoreParts& parts, FileJournal& journal, Random random)
    : parts_(parts),
      journal_(journal),
      random_(random),
      feeding_(parts.clock, parts.timers, [this] { feed(); }) {}

/// Makes a call of the index. Its answer is dropped if the operation has ended meanwhile.
template <class Call, class Then>
void FileUser::call(const Call& call, Then then) {
  bucket_->call(call, lifeline_.guard(std::move(then)));
}

s3::TransferHooks FileUser::hooks(std::function<void()> on_progress,
                                  std::function<void(const s3::Failure&)> on_failure) {
  return {[window = 1 + random_.below(4)] { return window; }, std::move(on_progress),
          std::move(on_failure)};
}

void FileUser::finish(const std::string& event) {
  ++journal_.tally[event];
  if (upload_ != nullptr) upload_->abandon();
  on_stored_ = nullptr;
  lifeline_ = {};
  bucket_.reset();
}

void FileUser::do_something(FileStore ids) {
  bucket_.emplace(parts_, ids, file_buckets[random_.below(file_buckets.size())]);
  name_ = file_names[random_.below(file_names.size())];
  begin_ = journal_.now();
  replaced_.reset();
  upload_.reset();
  download_.reset();
  const std::uint64_t choice = random_.below(100);
  if (choice < 35) return put();
  if (choice < 45) return put_multipart();
  if (choice < 60) return get({});
  if (choice < 70) return get(s3::Range{random_.below(300), 300 + random_.below(300)});
  if (choice < 78) return list();
  if (choice < 86) return remove();
  if (choice < 90 && bucket_->name() == file_buckets.back()) return delete_bucket();
  if (choice < 90) return random_.chance(0.5) ? configure() : prune();
  call(s3::CreateBucket{bucket_->name()},
       [this](const auto& done) { finish(done ? "buckets created" : "other answers"); });
}

void FileUser::read(FileStore ids, const std::string& bucket, const std::string& name) {
  bucket_.emplace(parts_, ids, bucket);
  name_ = name;
  begin_ = journal_.now();
  get({});
}

// ---- Writes

void FileUser::put() {
  const std::size_t bytes = random_.below(object_bytes_most);
  version_ = journal_.begin_write(path(), bytes);
  s3::Commit commit{.name = name_, .object = {.stamp = stamp_of(version_, bytes)}};
  if (random_.chance(0.3)) {
    replaced_ = last_seen_[path()];
    *replaced_ == FileJournal::absent ? commit.conditions.none_match = "*"
                                      : commit.conditions.match = stamp_of(*replaced_, 0).etag();
  }
  const bool is_locked = version_ % 16 == 0;
  if (is_locked) commit.object.attributes.retention = {s3::LockMode::compliance, UINT64_MAX};
  const auto answer = [this, is_locked](const auto& stored) {
    if (stored && is_locked) journal_.locked[path()].emplace_back(stored->version, version_);
    end_write(stored ? nullptr : &stored.error());
  };
  if (bytes <= inline_bytes_most) {
    commit.object.is_inline = true;
    commit.data = journal_.content(version_);
    return call(commit, answer);
  }
  store(commit.conditions, {}, [this, commit, answer]() mutable {
    commit.object.upload = upload_->id();
    call(commit, answer);
  });
}

/// Uploads one part, because all parts but the last must have megabytes. Some uploads stay
/// unfinished.
void FileUser::put_multipart() {
  const std::size_t bytes = 1 + random_.below(object_bytes_most);
  version_ = journal_.begin_write(path(), bytes);
  const s3::Multipart multipart{.attributes = {.headers = {{"v", std::to_string(version_)}}}};
  const auto complete = [this](const s3::UploadId& id, const s3::Part& part) {
    if (random_.chance(0.2)) return finish("multipart uploads left");
    call(s3::Complete{.name = name_, .multipart = id, .parts = {part}},
         [this](const auto& stored) { end_write(stored ? nullptr : &stored.error()); });
  };
  const auto commit = [this, bytes, complete](const s3::UploadId& id) {
    const s3::Part part{1, stamp_of(version_, bytes), upload_->id()};
    call(s3::CommitPart{name_, id, part}, [this, id, part, complete](const auto& stored) {
      stored ? complete(id, part) : end_write(&stored.error());
    });
  };
  call(s3::BeginMultipart{name_, multipart, random_.next()}, [this, commit](const auto& id) {
    if (!id) return end_write(&id.error());
    store({}, *id, [commit, kept = *id] { commit(kept); });
  });
}

void FileUser::store(const s3::Conditions& conditions, const s3::UploadId& multipart,
                     std::function<void()> on_stored) {
  rest_ = journal_.content(version_);
  const s3::Open open{name_, conditions, multipart,
                      std::min<std::uint64_t>(rest_.size(), parts_.options.reserved_bytes),
                      random_.next()};
  call(open, [this, open, then = std::move(on_stored)](const auto& opened) {
    if (!opened) return end_write(&opened.error());
    on_stored_ = then;
    const auto on_progress = [this] {
      if (on_stored_ && rest_.empty() && upload_->is_stored()) std::exchange(on_stored_, nullptr)();
    };
    upload_ = std::make_unique<s3::Upload>(
        *bucket_, opened->first, open.bytes,
        hooks(on_progress, [this](const s3::Failure& failure) { end_write(&failure); }));
    feed();
  });
}

/// Writes the next piece, and pauses like a slow client. Sometimes it abandons the upload instead.
void FileUser::feed() {
  if (!on_stored_ || rest_.empty()) return;
  if (random_.chance(0.02)) return finish("clients gone");
  const std::size_t bytes = 1 + random_.below(200);
  upload_->write(rest_.substr(0, bytes));
  rest_.erase(0, bytes);
  if (rest_.empty()) return upload_->end();
  feeding_.set(parts_.clock.now() + draw(random_, 0ms, random_.chance(0.07) ? 4s : 100ms));
}

void FileUser::end_write(const s3::Failure* failure) {
  if (failure == nullptr) {
    journal_.end_write(version_, true, replaced_);
    if (upload_ != nullptr) upload_->stop();
    return finish(replaced_ ? "conditional writes" : "writes");
  }
  const Fault fault = failure->fault;
  if (fault == Fault::internal_error) journal_.fail("internal error", failure->message);
  if (fault == Fault::service_unavailable) return finish("writes that may have failed");
  journal_.end_write(version_, false);
  finish(fault == Fault::request_timeout ? "uploads given up" : "writes refused");
}

void FileUser::remove() {
  version_ = journal_.begin_write(path(), std::nullopt);
  call(s3::Delete{{{name_, {}}}},
       [this](const auto& faults) { end_write(faults ? nullptr : &faults.error()); });
}

void FileUser::delete_bucket() {
  s3::Delete all;
  std::vector<Version> versions;
  for (const char* name : file_names) {
    all.objects.push_back({name, {}});
    versions.push_back(journal_.begin_write(bucket_->name() + "/" + name, std::nullopt));
  }
  call(all, [this, versions](const auto& faults) {
    if (faults || faults.error().fault != Fault::service_unavailable) {
      for (const Version version : versions) journal_.end_write(version, faults.has_value());
    }
    if (!faults) return finish("other answers");
    call(s3::DeleteBucket{bucket_->name()}, [this](const auto& is_gone) {
      finish(is_gone.value_or(false) ? "buckets deleted" : "other answers");
    });
  });
}

// ---- Versions

void FileUser::configure() {
  const auto done = [this](const auto& reply) {
    finish(reply ? "settings of versions" : "other answers");
  };
  if (random_.chance(0.3)) return call(s3::SetLocking{}, done);
  call(s3::SetVersioning{random_.chance(0.7) ? s3::Versioning::enabled : s3::Versioning::suspended},
       done);
}

/// Deletes the old versions that have an id, which changes no current object.
void FileUser::prune() {
  call(s3::List{.most = limits::s3_page, .is_of_versions = true}, [this](const auto& listing) {
    s3::Delete old;
    for (const s3::Listing::Entry& each : listing.value_or(s3::Listing()).entries) {
      if (each.version.replaced_ms == 0 || !each.version.has_id) continue;
      old.objects.push_back({each.name, {.version = each.version.id()}});
    }
    if (old.objects.empty()) return finish("other answers");
    call(old, [this](const auto& /*outcomes*/) { finish("old versions deleted"); });
  });
}

// ---- Reads

void FileUser::get(std::optional<s3::Range> range) {
  call(s3::Read{.name = name_, .want = s3::Read::Want::bytes, .range = range},
       [this](s3::Outcome<s3::Found> found) {
         if (!found && !is_absence(found.error().fault)) return finish("reads failed");
         version_ = last_seen_[path()] = found ? version_of(found->object) : FileJournal::absent;
         journal_.saw(path(), version_, begin_);
         if (!found) return finish("reads");
         if (!random_.chance(0.03)) return download(*std::move(found));
         // A slow client gives the collector time to overtake it.
         parts_.timers.start(draw(random_, 0s, 4s),
                             lifeline_.guard([this, kept = *found] { download(kept); }));
       });
}

void FileUser::download(s3::Found found) {
  rest_ = journal_.content(version_).substr(found.offset, found.bytes);
  const auto receive = [this] {
    if (is_idle()) return;
    for (Bytes piece; !(piece = download_->take()).empty(); rest_.erase(0, piece.size())) {
      if (!rest_.starts_with(piece)) journal_.fail("whole", path() + " has wrong bytes");
    }
    if (!download_->is_drained()) return;
    if (!rest_.empty()) journal_.fail("whole", path() + " ends early");
    finish("reads");
  };
  const auto on_failure = [this](const s3::Failure& failure) {
    failure.fault == Fault::internal_error ? explain_missing_block() : finish("reads failed");
  };
  download_ = std::make_unique<s3::Download>(*bucket_, found, hooks(receive, on_failure));
  receive();
}

/// A block may be missing only if its object is no longer visible.
void FileUser::explain_missing_block() {
  call(s3::Read{.name = name_}, [this](const auto& found) {
    if (found && version_of(found->object) == version_) {
      journal_.fail("whole", path() + " is visible, but lacks a block");
    }
    finish("downloads overtaken by the collector");
  });
}

void FileUser::list() {
  call(s3::List{.most = limits::s3_page}, [this](const s3::Outcome<s3::Listing>& listing) {
    if (!listing && !is_absence(listing.error().fault)) return finish("reads failed");
    const auto entries = listing.value_or(s3::Listing()).entries;
    for (const char* name : file_names) {
      name_ = name;
      const auto entry = std::ranges::find(entries, name_, &s3::Listing::Entry::name);
      if (entry == entries.end()) {
        journal_.saw(path(), FileJournal::absent, begin_);
      } else if (entry->stamp.parts == 0) {
        journal_.saw(path(), version_of({.stamp = entry->stamp}), begin_);
      }
    }
    finish("listings");
  });
}

}  // namespace coterie::sim
