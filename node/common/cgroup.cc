#include "node/common/cgroup.h"

#include <fstream>
#include <sstream>
#include <vector>

namespace coterie {
namespace {

/// Version 1 shows a number near 2^63 if there is no limit.
constexpr std::int64_t cgroup_unlimited = std::int64_t{1} << 60;

/// Returns the number at this place of a file, or 0 if the file sets no limit ("max" or -1).
std::uint64_t cgroup_number(const std::string& path, int place = 0) {
  std::ifstream file(path);
  std::int64_t number = 0;
  for (int i = 0; i <= place; ++i) file >> number;
  return file && number > 0 && number < cgroup_unlimited ? static_cast<std::uint64_t>(number) : 0;
}

struct CgroupMount {
  std::string group;  // the cgroup that `directory` shows
  std::string directory;
};

/// Finds the mount that shows `group`. `controllers` is empty in version 2.
CgroupMount cgroup_mount(const std::string& root, const std::string& controllers,
                         const std::string& group) {
  CgroupMount out{.group = "", .directory = "/sys/fs/cgroup/" + controllers};
  std::ifstream mounts(root + "/proc/self/mountinfo");
  for (std::string line; std::getline(mounts, line);) {
    const auto type = line.find(controllers.empty() ? " - cgroup2 " : " - cgroup ");
    if (type == std::string::npos) continue;
    const std::string options = line.substr(type) + ",";
    if (!controllers.empty() && !options.contains("," + controllers + ",")) continue;
    CgroupMount mount;
    std::string skipped;
    std::istringstream(line) >> skipped >> skipped >> skipped >> mount.group >> mount.directory;
    if (mount.group == "/") mount.group.clear();
    if ((group + "/").starts_with(mount.group + "/")) out = mount;
  }
  return out;
}

/// Returns the directories of the process's cgroups and of their ancestors.
std::vector<std::string> cgroup_directories(const std::string& root) {
  std::vector<std::string> out;
  std::ifstream groups(root + "/proc/self/cgroup");
  std::string number;
  std::string controllers;
  std::string group;
  while (std::getline(groups, number, ':') && std::getline(groups, controllers, ':') &&
         std::getline(groups, group)) {
    const std::string listed = "," + controllers + ",";
    if (!controllers.empty() && !listed.contains(",cpu,") && !listed.contains(",memory,")) continue;
    // A group outside the process's cgroup namespace is not visible, and neither are its ancestors.
    if (!group.starts_with('/') || group.starts_with("/..")) continue;
    const CgroupMount mount = cgroup_mount(root, controllers, group);
    const std::string top = root + mount.directory;
    out.push_back(top);
    for (group.erase(0, mount.group.size()); group.size() > 1; group.resize(group.rfind('/'))) {
      out.push_back(top + group);
    }
  }
  return out;
}

}  // namespace

CgroupLimits cgroup_limits(const std::string& root) {
  CgroupLimits out;
  const auto lower = [](auto& limit, auto to) {
    if (to > 0 && (limit == 0 || to < limit)) limit = to;
  };
  const auto cores = [](std::uint64_t quota, std::uint64_t period) {
    return period == 0 ? 0 : static_cast<double>(quota) / static_cast<double>(period);
  };
  for (const std::string& at : cgroup_directories(root)) {
    // Above memory.high, the kernel slows the process until it nearly stands still.
    for (const char* name : {"/memory.max", "/memory.high", "/memory.limit_in_bytes"}) {
      lower(out.memory_bytes, cgroup_number(at + name));
    }
    lower(out.cores, cores(cgroup_number(at + "/cpu.max"), cgroup_number(at + "/cpu.max", 1)));
    lower(out.cores,
          cores(cgroup_number(at + "/cpu.cfs_quota_us"), cgroup_number(at + "/cpu.cfs_period_us")));
  }
  return out;
}

}  // namespace coterie
