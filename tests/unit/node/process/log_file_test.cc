#include "node/process/log_file.h"

#include <doctest/doctest.h>
#include <fcntl.h>
#include <sys/stat.h>

#include <cstddef>
#include <fstream>
#include <string>
#include <thread>
#include <vector>

#include "base/env/posix/file_descriptor.h"
#include "base/limits/disk_limits.h"
#include "tests/unit/storage/temporary_directory.h"

namespace coterie::log_file_test {

TEST_CASE("a log that takes no writes drops and counts lines, and writes the others at its end") {
  const TemporaryDirectory directory;
  const std::string path = directory.path + "/pipe";
  REQUIRE(::mkfifo(path.c_str(), 0600) == 0);
  const FileDescriptor unread(::open(path.c_str(), O_RDONLY | O_NONBLOCK));
  auto log = make_log("info", path).value();
  std::ifstream pipe(path);
  const std::string text(10'000, 'x');
  const std::size_t count = 3 * limits::waiting_line_bytes / text.size();
  for (std::size_t i = 0; i < count; ++i) log->info("test", text);
  std::vector<std::string> lines;
  std::thread reader([&] {
    for (std::string line; std::getline(pipe, line);) lines.push_back(line);
  });
  log.reset();
  reader.join();
  REQUIRE(lines.size() > limits::waiting_line_bytes / text.size());
  CHECK(lines.back().contains(" " + std::to_string(count + 1 - lines.size()) +
                              " lines of this log were dropped"));
}

}  // namespace coterie::log_file_test
