#include "tools/coterie/files/byte_source.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <string_view>
#include <utility>
#include <vector>

#include "tools/coterie/files/system_calls.h"

namespace coterie::tool {
namespace {

using namespace std::string_view_literals;

constexpr std::size_t copy_bytes = 1U << 18;

/// Copies the input to an unnamed temporary file, which the system deletes when it is closed.
Result<FileDescriptor> copy_of(int from, const std::string& name) {
  const char* chosen = std::getenv("TMPDIR");
  const char* usual = ::access("/var/tmp", W_OK) == 0 ? "/var/tmp" : "/tmp";
  const std::string folder = chosen != nullptr && *chosen != '\0' ? chosen : usual;
  const std::string where = name + " must be copied to " + folder +
                            ", because it can be read only once (set TMPDIR to use another folder)";
  std::string path = folder + "/coterie-import-XXXXXX";
  FileDescriptor copy(::mkostemp(path.data(), O_CLOEXEC));
  if (copy.get() < 0) return std::unexpected(system_error(ErrorCode::io, where));
  ::unlink(path.c_str());
  std::vector<char> buffer(copy_bytes);
  for (;;) {
    const ssize_t got = ::read(from, buffer.data(), buffer.size());
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) return std::unexpected(system_error(ErrorCode::io, "cannot read " + name));
    if (got == 0) break;
    if (!write_fully(copy.get(), {buffer.data(), static_cast<std::size_t>(got)})) {
      return std::unexpected(system_error(ErrorCode::io, where));
    }
  }
  if (::lseek(copy.get(), 0, SEEK_SET) < 0) {
    return std::unexpected(system_error(ErrorCode::io, where));
  }
  return copy;
}

struct Kind {
  std::string_view begin;
  std::string_view name;
};

/// File types that users import by mistake, and the magic bytes that identify them.
constexpr std::array known_kinds = {
    Kind{"PK\x03\x04"sv, "a ZIP archive or a spreadsheet (.xlsx, .ods)"},
    Kind{"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1"sv, "an old Microsoft Office file (.xls)"},
    Kind{"\x28\xb5\x2f\xfd"sv, "compressed with zstd"},
    Kind{"\xfd"
         "7zXZ\0"sv,
         "compressed with xz"},
    Kind{"BZh"sv, "compressed with bzip2"},
    Kind{"\x04\x22\x4d\x18"sv, "compressed with lz4"},
    Kind{"7z\xbc\xaf\x27\x1c"sv, "a 7-Zip archive"},
    Kind{"Rar!\x1a\x07"sv, "a RAR archive"},
    Kind{"SQLite format 3\0"sv, "an SQLite database"},
    Kind{"PAR1\x15"sv, "a Parquet file"},
};

}  // namespace

std::string_view kind_without_text(std::string_view head) {
  const auto kind = std::ranges::find_if(
      known_kinds, [&](const Kind& known) { return head.starts_with(known.begin); });
  // A text file may also begin with "BZh", so check bzip2's six-byte magic number at offset 4 too.
  const bool is_text = kind != known_kinds.end() && kind->begin == "BZh" &&
                       (head.size() < 10 || head.substr(4, 6) != "\x31\x41\x59\x26\x53\x59"sv);
  return kind == known_kinds.end() || is_text ? std::string_view() : kind->name;
}

Result<ByteSource> ByteSource::open(const std::string& path) {
  ByteSource out;
  const bool is_standard_input = path == "-";
  out.name_ = is_standard_input ? "standard input" : path;
  const std::string unreadable = "cannot read " + out.name_;
  FileDescriptor file(is_standard_input ? ::dup(STDIN_FILENO)
                                        : ::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  struct stat status {};
  if (file.get() < 0 || ::fstat(file.get(), &status) != 0) {
    return std::unexpected(system_error(ErrorCode::invalid_argument, unreadable));
  }
  if (S_ISDIR(status.st_mode)) {
    return fail(
        ErrorCode::invalid_argument,
        unreadable + ": it is a directory; name a file, or several with a pattern such as *.json");
  }
  if (!S_ISREG(status.st_mode)) {
    auto copy = copy_of(file.get(), out.name_);
    if (!copy) return std::unexpected(copy.error());
    file = std::move(*copy);
  }
  out.begin_ = out.offset_ = ::lseek(file.get(), 0, SEEK_CUR);
  out.file_ = std::move(file);
  if (auto good = out.recognize(); !good) return std::unexpected(good.error());
  out.rewind();
  return out;
}

Result<void> ByteSource::recognize() {
  std::vector<char> buffer(copy_bytes);
  auto got = read(std::span(buffer).first(16));
  if (!got) return fail(ErrorCode::invalid_argument, got.error().message);
  const std::string_view head(buffer.data(), *got);
  if (const auto kind = kind_without_text(head); !kind.empty()) {
    return fail(ErrorCode::invalid_argument, name_ + " is " + std::string(kind) +
                                                 "; unpack it, or save it as CSV, and import that");
  }
  if (!head.starts_with("\x1f\x8b")) {
    // A browser may have unpacked the file and kept its name, so text is welcome.
    const bool is_text = head.size() > 1 && !head.contains('\0') && head[0] != '\x1f' &&
                         head.substr(1, 2) != "\x8b\x08";
    if (is_text || !name_.ends_with(".gz")) return {};
    return fail(ErrorCode::invalid_argument,
                name_ + " is named like a gzip file, but its beginning is damaged or missing");
  }
  // Unpack the whole file once. Damage yields wrong text long before a checksum reveals it, and the
  // user would be told to correct that text.
  gzip_ = std::make_unique<GzipReader>(file_.get(), begin_, name_);
  while (got && *got > 0) got = read(buffer);
  if (!got) return std::unexpected(got.error());
  return {};
}

Result<std::size_t> ByteSource::read(std::span<char> buffer) {
  if (gzip_ != nullptr) return gzip_->read(buffer);
  std::size_t filled = 0;
  while (filled < buffer.size()) {
    const ssize_t got =
        ::pread(file_.get(), buffer.data() + filled, buffer.size() - filled, offset_);
    if (got < 0) return std::unexpected(system_error(ErrorCode::io, "cannot read " + name_));
    if (got == 0) break;
    offset_ += got;
    filled += static_cast<std::size_t>(got);
  }
  return filled;
}

void ByteSource::rewind() {
  offset_ = begin_;
  if (gzip_ != nullptr) gzip_ = std::make_unique<GzipReader>(file_.get(), begin_, name_);
}

}  // namespace coterie::tool
