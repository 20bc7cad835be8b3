#include "client/tool/files/byte_source.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zlib.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <string_view>
#include <utility>
#include <vector>

namespace coterie::tool {
namespace {

using namespace std::string_view_literals;

constexpr std::size_t copy_bytes = 1U << 18;

class Descriptor {
 public:
  explicit Descriptor(int number) : number_(number) {}
  Descriptor(Descriptor&& other) noexcept : number_(std::exchange(other.number_, -1)) {}
  Descriptor& operator=(Descriptor&& other) noexcept {
    std::swap(number_, other.number_);
    return *this;
  }
  ~Descriptor() {
    if (number_ >= 0) ::close(number_);
  }
  [[nodiscard]] int get() const { return number_; }
  /// Releases ownership of the descriptor, so that the destructor does not close it.
  void release() { number_ = -1; }

 private:
  int number_;
};

Error system_error(ErrorCode code, const std::string& what) {
  return {.code = code, .message = what + ": " + std::strerror(errno)};
}

Result<void> write_all(int file, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t written = ::write(file, bytes.data(), bytes.size());
    if (written < 0 && errno == EINTR) continue;
    if (written < 0) return std::unexpected(system_error(ErrorCode::io, "write"));
    bytes.remove_prefix(static_cast<std::size_t>(written));
  }
  return {};
}

/// Copies the input to an unnamed temporary file, which the system deletes when it is closed.
Result<Descriptor> copy_of(int from, const std::string& name) {
  const char* chosen = std::getenv("TMPDIR");
  const std::string folder = chosen != nullptr && *chosen != '\0' ? chosen : "/var/tmp";
  const std::string where = name + " must be copied to " + folder +
                            ", because it can be read only once (set TMPDIR to use another folder)";
  std::string path = folder + "/coterie-import-XXXXXX";
  Descriptor copy(::mkostemp(path.data(), O_CLOEXEC));
  if (copy.get() < 0) return std::unexpected(system_error(ErrorCode::io, where));
  ::unlink(path.c_str());
  std::vector<char> buffer(copy_bytes);
  for (;;) {
    const ssize_t got = ::read(from, buffer.data(), buffer.size());
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) return std::unexpected(system_error(ErrorCode::io, "cannot read " + name));
    if (got == 0) break;
    if (!write_all(copy.get(), {buffer.data(), static_cast<std::size_t>(got)})) {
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

Result<void> refuse_what_is_no_text(int file, off_t begin, const std::string& name) {
  std::array<char, 16> head{};
  const ssize_t got = ::pread(file, head.data(), head.size(), begin);
  if (got < 0)
    return std::unexpected(system_error(ErrorCode::invalid_argument, "cannot read " + name));
  const auto kind = kind_without_text({head.data(), static_cast<std::size_t>(got)});
  if (kind.empty()) return {};
  return fail(ErrorCode::invalid_argument, name + " is " + std::string(kind) +
                                               "; unpack it, or save it as CSV, and import that");
}

}  // namespace

std::string_view kind_without_text(std::string_view head) {
  const auto kind = std::ranges::find_if(
      known_kinds, [&](const Kind& known) { return head.starts_with(known.begin); });
  // A text file may also begin with "BZh", so check bzip2's six-byte magic number at offset 4 too.
  const bool is_text = kind != known_kinds.end() && kind->begin == "BZh" &&
                       (head.size() < 10 || head.substr(4, 6) != "\x31\x41\x59\x26\x53\x59"sv);
  return kind == known_kinds.end() || is_text ? std::string_view() : kind->name;
}

void ByteSource::Close::operator()(gzFile_s* file) const {
  gzclose(file);
}

Result<ByteSource> ByteSource::open(const std::string& path) {
  ByteSource out;
  const bool is_standard_input = path == "-";
  out.name_ = is_standard_input ? "standard input" : path;
  const std::string cannot = "cannot read " + out.name_;
  Descriptor file(is_standard_input ? ::dup(STDIN_FILENO)
                                    : ::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  struct stat status {};
  if (file.get() < 0 || ::fstat(file.get(), &status) != 0) {
    return std::unexpected(system_error(ErrorCode::invalid_argument, cannot));
  }
  if (S_ISDIR(status.st_mode)) {
    return fail(ErrorCode::invalid_argument, cannot + ": it is a folder");
  }
  if (!S_ISREG(status.st_mode)) {
    auto copy = copy_of(file.get(), out.name_);
    if (!copy) return std::unexpected(copy.error());
    file = std::move(*copy);
  }
  const off_t begin = ::lseek(file.get(), 0, SEEK_CUR);
  if (auto text = refuse_what_is_no_text(file.get(), begin, out.name_); !text) {
    return std::unexpected(text.error());
  }
  // gzdopen also reads files that are not compressed, and leaves their bytes unchanged.
  out.file_.reset(gzdopen(file.get(), "rb"));
  if (out.file_ == nullptr) return fail(ErrorCode::io, cannot);
  file.release();
  gzbuffer(out.file_.get(), copy_bytes);
  return out;
}

Result<std::size_t> ByteSource::read(std::span<char> buffer) {
  const int got = gzread(file_.get(), buffer.data(), static_cast<unsigned>(buffer.size()));
  int code = Z_OK;
  const char* why = gzerror(file_.get(), &code);
  if (got > 0 || (got == 0 && code == Z_OK)) return static_cast<std::size_t>(got);
  if (code == Z_ERRNO) {
    return std::unexpected(system_error(ErrorCode::io, "cannot read " + name_ + " to its end"));
  }
  if (code == Z_BUF_ERROR) {
    return fail(ErrorCode::invalid_argument,
                name_ + " is compressed with gzip, and its end is missing");
  }
  return fail(ErrorCode::invalid_argument,
              name_ + " is compressed with gzip, and damaged (" + why +
                  "). If it is plain text, put an empty line before the first one");
}

Result<void> ByteSource::rewind() {
  if (gzrewind(file_.get()) == 0) return {};
  return fail(ErrorCode::io, "cannot read " + name_ + " a second time");
}

}  // namespace coterie::tool
