#include "tools/coterie/bulk/input_files.h"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "tools/coterie/files/excerpt.h"
#include "tools/coterie/progress.h"

namespace coterie::tool {
namespace {

/// Further files add no lines to this many notes or problems.
constexpr std::size_t file_lines_most = 20;

bool can_open_again(const std::string& path) {
  std::error_code ignored;
  return path != "-" && std::filesystem::is_regular_file(path, ignored);
}

}  // namespace

Result<InputFiles> InputFiles::open(const Arguments& arguments, ByteSource first) {
  InputFiles out;
  if (arguments.more_files.empty()) {
    auto file = RecordFile::open(arguments.file, std::move(first));
    if (!file) return std::unexpected(file.error());
    out.skipped_ = file->skipped();
    out.add(*std::move(file), arguments);
  } else if (auto good = out.check_several(arguments, std::move(first)); !good) {
    return std::unexpected(good.error());
  }
  if (out.notes_left_out_ > 0) {
    out.notes_.push_back("and " + grouped(out.notes_left_out_) + " more notes on the files");
  }
  const bool is_usable = out.problems_.count == 0 || arguments.file.skips_bad_lines;
  if (arguments.command == Command::import && is_usable) {
    if (auto good = out.check_keys(arguments); !good) return std::unexpected(good.error());
  }
  out.keys_ = {};
  for (; !arguments.more_files.empty() && out.skipped_ < std::min(arguments.file.skip, out.total_);
       ++out.skipped_) {
    if (const auto record = out.next(); !record) return std::unexpected(record.error());
  }
  return out;
}

Result<void> InputFiles::check_several(const Arguments& arguments, ByteSource first) {
  FileChoice choice = arguments.file;
  choice.skip = 0;
  // Here --skip never counts lines, so the advice on a title must name --skip-lines.
  choice.title_lines = choice.title_lines.value_or(0);
  std::optional<Backslashes> escapes;
  std::vector<std::string> paths = arguments.more_files;
  paths.insert(paths.begin(), choice.path);
  std::optional<DumpSource> common;
  Result<ByteSource> bytes = std::move(first);
  for (std::size_t i = 0; i < paths.size(); ++i) {
    choice.path = paths[i];
    if (i > 0) bytes = ByteSource::open(choice.path);
    if (!bytes) return std::unexpected(bytes.error());
    auto file = RecordFile::open(choice, std::move(*bytes));
    if (!file) return std::unexpected(file.error());
    if (!file->collections().empty()) {
      return fail(ErrorCode::invalid_argument,
                  choice.path + " has Redis collections; import each such export by itself");
    }
    const DumpSource source = file->source();
    if (file->total() > 0 && file->problems().count == 0 &&
        std::exchange(common, source).value_or(source) != source) {
      const DumpSourceName& name = name_of_source(source);
      return fail(ErrorCode::invalid_argument,
                  choice.path + " is an export of " + name.product +
                      ", but an earlier file was read differently. To read all files alike, add "
                      "--source " +
                      name.word);
    }
    if (const auto guess = file->guessed_escapes();
        guess && std::exchange(escapes, guess).value_or(*guess) != *guess) {
      return fail(ErrorCode::invalid_argument,
                  choice.path +
                      " seems to use backslashes differently from an earlier file. To read "
                      "all files alike, add --escapes quoted, once or twice");
    }
    // The later files of an export need not show its source.
    if (file->total() > 0 && file->problems().count == 0) choice.source = source;
    if (can_open_again(choice.path)) file->suspend();
    add(*std::move(file), arguments);
  }
  return {};
}

void InputFiles::add(RecordFile file, const Arguments& arguments) {
  if (problems_.first.size() < file_lines_most) {
    const auto& lines = file.problems().first;
    problems_.first.insert(problems_.first.end(), lines.begin(), lines.end());
  }
  // An export of DynamoDB has an empty file for each empty partition.
  const bool is_blank =
      file.total() == 0 && file.notes().size() == 1 && !arguments.more_files.empty();
  if (notes_.size() >= file_lines_most) {
    notes_left_out_ += is_blank ? 0 : file.notes().size();
  } else if (!is_blank) {
    notes_.insert(notes_.end(), file.notes().begin(), file.notes().end());
  }
  if (arguments.command == Command::import && total_ == 0 && !file.import_advice().empty()) {
    notes_.push_back(file.import_advice());
  }
  problems_.count += file.problems().count;
  total_ += file.total();
  keys_.add(file.take_keys());
  files_.push_back(std::move(file));
}

void InputFiles::add_number_notes(const Arguments& arguments) {
  if (keys_.has_disordered_numbers()) {
    notes_.emplace_back(
        "the sort keys have numbers, but sort as texts, so 100 comes before 20. With "
        "--numeric-sort, they sort as numbers");
  }
  if (const auto count = keys_.sort_keys_without_numbers();
      count > 0 && arguments.file.sorts_numbers) {
    notes_.push_back("--numeric-sort finds no number in " + grouped(count) +
                     " of the sort keys; they stay as they are");
  }
  if (keys_.has_mixed_parts() && arguments.file.sorts_numbers) {
    notes_.emplace_back(
        "a part of the sort key is a number in only some records. --numeric-sort also pads texts "
        "that look like numbers, such as the hash 12e3");
  }
}

Result<std::optional<FileRecord>> InputFiles::next_with_hash(std::uint64_t hash) {
  auto record = next();
  while (record && *record && KeySurvey::hash_of_key(**record) != hash) record = next();
  return record;
}

Result<void> InputFiles::refuse_merged_keys(std::uint64_t hash) {
  std::string which = "two sort keys";  // if --skip leaves out one of them
  for (std::optional<Bytes> first;;) {
    const auto record = next_with_hash(hash);
    if (!record) return std::unexpected(record.error());
    if (!*record) break;
    const Bytes& unpadded = files_[current_].last_unpadded();
    if (!first) first = unpadded;
    if (*first == unpadded) continue;
    which = "the sort keys " + excerpt(*first) + " and " + excerpt(unpadded) + " of the key " +
            excerpt((*record)->key);
    break;
  }
  return fail(ErrorCode::invalid_argument,
              "--numeric-sort would merge " + which +
                  ", so nothing was written. Change one of them, or leave out --numeric-sort");
}

Result<void> InputFiles::check_keys(const Arguments& arguments) {
  add_number_notes(arguments);
  if (keys_.is_full() && total_ > KeySurvey::keys_most) {
    notes_.push_back(
        "only the first " + grouped(KeySurvey::keys_most) +
        " records are checked for repeated keys" +
        (arguments.file.has_columns()
             ? ". Make sure that --key and --sort-key name all columns of the primary key"
             : ""));
  }
  const auto [count, hash, is_merged] = keys_.repetitions();
  if (is_merged) return refuse_merged_keys(hash);
  const bool refuses = std::ranges::any_of(files_, &RecordFile::needs_unique_keys) ||
                       (files_.size() > 1 && arguments.file.has_columns());
  if (count == 0 || (!refuses && !arguments.file.has_columns())) return {};
  if (!refuses || arguments.overwrite) {
    notes_.push_back(
        "the key of an earlier record repeats in " + grouped(count) + " of the records. " +
        (arguments.overwrite
             ? "The last record of each key wins"
             : "They become siblings, or only one stays if the bucket keeps no siblings") +
        ". If a column is missing from the key, add it to --sort-key");
    return {};
  }
  const auto record = next_with_hash(hash);
  if (!record) return std::unexpected(record.error());
  if (!*record) {
    // Only records that --skip leaves out have this key.
    return fail(ErrorCode::invalid_argument, "several records have the same key; add --overwrite");
  }
  const Bytes& sort_key = (*record)->sort_key;
  const bool is_id = source() == DumpSource::mongodb && arguments.file.key.value_or("_id") == "_id";
  const char* advice =
      is_id
          ? R"(Ids such as 1 and "1" give the same key. Change one, choose another field with --key)"
          : "Name all columns of the primary key with --key and --sort-key";
  return fail(ErrorCode::invalid_argument,
              "several records have the key " + excerpt((*record)->key) +
                  (sort_key.empty() ? "" : " and the sort key " + excerpt(sort_key)) +
                  ", so nothing was written. " + advice +
                  ", or add --overwrite to keep the last record of each key");
}

Result<std::optional<FileRecord>> InputFiles::next() {
  for (; current_ < files_.size(); files_[current_++].suspend()) {
    if (auto good = files_[current_].resume(); !good) return std::unexpected(good.error());
    if (auto record = files_[current_].next(); !record || *record) return record;
  }
  return std::nullopt;
}

bool InputFiles::has_plain_keys() const {
  return std::ranges::any_of(files_, &RecordFile::has_plain_keys);
}

bool InputFiles::has_typed_values() const {
  return std::ranges::any_of(files_, &RecordFile::has_typed_values);
}

}  // namespace coterie::tool
