#pragma once

#include "node/common/shared_settings.h"
#include "node/config/config.h"
#include "node/control/members/view_publisher.h"
#include "node/control/orders/node_survey.h"

namespace coterie {

/// Returns the settings of `config` that must agree between nodes.
[[nodiscard]] SharedSettings shared_settings_of(const Config& config);

/// Fetches the settings of members whose files differ from all known ones, and puts them into the
/// view. It sends nothing while all files agree.
class SettingsSurvey {
 public:
  SettingsSurvey(const NodeSurvey& survey, ViewPublisher& views, const Config& own);

  /// Call this periodically.
  void look();

 private:
  const NodeSurvey& survey_;
  ViewPublisher& views_;
  bool is_asking_ = false;
  std::size_t rounds_ = 0;
};

}  // namespace coterie
