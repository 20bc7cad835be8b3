#pragma once

#include <optional>
#include <vector>

#include "client/client.h"
#include "client/tool/arguments.h"
#include "client/tool/collect/source.h"
#include "client/tool/outage.h"

namespace coterie::tool {

/// Stores items. It reads each key and replaces all that it finds, so an item may come twice.
class ItemWriter {
 public:
  ItemWriter(const Arguments& arguments, client::Client& client, const Patience& patience)
      : arguments_(arguments), client_(client), outage_("the cluster", patience) {}

  /// Stores the items as if one after another, and waits while the cluster is unavailable. After a
  /// success, each item is stored or has a problem.
  [[nodiscard]] Result<void> store(std::vector<Item>& items);

 private:
  /// The items for one record. Only the last one is written, unless the bucket refuses it.
  struct Job {
    std::vector<Item*> items{};
    bool is_in_doubt = false;  // true if the last write may have been executed
  };

  void run_round(std::vector<Job>& jobs);
  void read(Job& job);
  void write(Job& job, const client::Context& context, std::size_t index);
  void on_error(Job& job, const Error& error);
  [[nodiscard]] client::Key key_of(const Job& job) const;

  const Arguments& arguments_;
  client::Client& client_;
  Outage outage_;
  std::optional<Error> failure_;  // of the present round
};

}  // namespace coterie::tool
