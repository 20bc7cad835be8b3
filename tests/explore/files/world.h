#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/bytes.h"

/// The life of uploads in the file store. The index is the production register function, and each
/// of its calls is atomic. The writers, the collector, the sweep and the backup are models of
/// node/ports/s3/store and tools/backup. Each upload has one block, and all have the same name.
///
/// A writer that crashes just takes no further step. So from every state, the collector and the
/// sweep must be able to clean up alone. Garbage does not wait, because only readers need that.
namespace coterie::explore::files {

enum class Versions : std::uint8_t {
  never,
  switched,  ///< are enabled and suspended at any time
  locked,    ///< are enabled, and the first upload has a legal hold
};

struct Scope {
  std::uint8_t uploads = 2;
  bool has_part = false;  ///< if true, the first upload is a part of a multipart upload
  std::uint8_t collectors = 1;
  bool has_sweep = false;
  bool has_backup = false;
  Versions versions = Versions::never;
  // These two are wrong orders of steps, which the explorer must find.
  bool reads_hold_first = false;
  bool asks_index_first = false;
};

enum class Deed : std::uint8_t {
  open,
  send_block,
  land_block,
  renew,
  fall_silent,
  send_commit,
  run_commit,
  abandon,
  complete,
  abort,
  remove,
  remove_version,
  switch_versions,
  tend,
  read_hold,
  erase,
  forget,
  crash,
  list_blocks,
  find_orphans,
  sweep,
  hold,
  copy_index,
  copy_block,
  lapse,
  end_backup,
};

struct Action {
  Deed deed;
  std::uint8_t who = 0;  ///< the number of the upload or of the collector
};
[[nodiscard]] std::string describe(const Action& action);

class Indexes;

class World {
 public:
  explicit World(const Scope& scope);

  [[nodiscard]] std::vector<Action> actions() const;
  void perform(const Action& action);
  [[nodiscard]] Bytes fingerprint() const;
  [[nodiscard]] std::string violation() const;

 private:
  /// A set of uploads or of their blocks, with one bit for each.
  using Set = std::uint8_t;

  struct Writer {
    Deed next = Deed::open;
    bool has_ended = false;
    bool is_block_sent = false;   // true until the block lands
    bool is_commit_sent = false;  // true until the commit runs
  };
  struct Collector {
    std::uint8_t steps = 0;  // how many of the garbage and the hold it has read
    Set unerased = 0;
    std::vector<Bytes> keys;
  };
  struct Sweep {
    std::uint8_t steps = 0;
    Set blocks = 0;
  };
  struct Backup {
    Deed next = Deed::hold;
    Set uncopied = 0;
    bool lacks_block = false;
  };

  void add_writer_actions(std::uint8_t who, std::vector<Action>& out) const;
  void change_versions(const Action& action);
  void write(Deed deed, std::uint8_t who);
  void collect(Deed deed, Collector& collector);
  void sweep(Deed deed);
  void back_up(const Action& action);
  [[nodiscard]] Deed next_of(const Collector& collector) const;
  [[nodiscard]] Deed next_of_sweep() const;
  [[nodiscard]] std::string trouble_of_cleaning() const;

  Scope scope_;
  std::shared_ptr<Indexes> indexes_;  // a cache that all worlds share
  std::uint32_t index_ = 0;           // the number of the index's contents in indexes_
  Set blocks_ = 0;
  std::uint8_t markers_left_ = 1;  // a bucket with versions takes markers without end
  bool has_locked_ = false;        // true once the upload with the legal hold is committed
  bool is_held_ = false;
  bool is_backup_broken_ = false;
  std::array<Writer, 2> writers_;
  std::array<Collector, 2> collectors_;
  Sweep sweep_;
  Backup backup_;
};

}  // namespace coterie::explore::files
