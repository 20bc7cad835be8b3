// The command `changes`: it chooses the target and the place of the cursor.

#include "client/feed.h"
#include "tools/coterie/changes/follow.h"
#include "tools/coterie/changes/mirror.h"
#include "tools/coterie/changes/text_sinks.h"
#include "tools/coterie/commands.h"
#include "tools/coterie/kafka/kafka_sink.h"

namespace coterie::tool {
namespace {

/// Returns the start of a target up to its colon, such as "sqlite:". For a path it is empty.
std::string scheme_of_target(const std::string& target) {
  const std::size_t colon = target.find_first_of(":/");
  return colon != std::string::npos && target[colon] == ':' ? target.substr(0, colon + 1) : "";
}

Result<std::unique_ptr<Sink>> open_sqlite_sink(const Arguments& arguments, const Patience& patience,
                                               Target& target) {
  const FeedChoice& choice = arguments.feed;
  const std::string file = choice.target.substr(choice.target.find(':') + 1);
  if (file.empty() || file.starts_with("//")) {
    return fail(ErrorCode::invalid_argument,
                "give the file right after the colon: sqlite:mirror.db or sqlite:/data/mirror.db");
  }
  if (!choice.cursor_file.empty()) {
    return fail(ErrorCode::invalid_argument,
                "leave out --cursor: the SQLite file keeps the cursor with the table");
  }
  auto mirror = Mirror::open(
      {file, choice.table.empty() ? arguments.bucket : choice.table, arguments.bucket, "changes"},
      choice, patience);
  if (!mirror) return std::unexpected(mirror.error());
  target.own_cursor = (*mirror)->cursor();
  target.how_to_reset = (*mirror)->how_to_reset();
  return *std::move(mirror);
}

KafkaSinkOptions kafka_options(const Arguments& arguments, const client::Client& client,
                               const Interruption& interruption) {
  const FeedChoice& choice = arguments.feed;
  return {.kafka = {.url = choice.target,
                    .config_file = choice.kafka_config,
                    .patience = patience_of(choice, interruption)},
          .bucket = arguments.bucket,
          .partitions = client.partitions(),
          .follows = choice.follows};
}

Result<std::unique_ptr<Sink>> open_sink(const Arguments& arguments, const Patience& patience,
                                        Target& target) {
  const FeedChoice& choice = arguments.feed;
  const std::string scheme = scheme_of_target(choice.target);
  if (choice.target.empty() || choice.target == "-")
    return open_output_sink(arguments.json, patience);
  if (scheme.empty()) {
    return Outage("the folder " + choice.target, patience).outlast([&] {
      return open_folder_sink(choice, patience);
    });
  }
  if (scheme == "sqlite:") return open_sqlite_sink(arguments, patience, target);
  // The rest of a URL may have a password, so the message leaves it out.
  return fail(ErrorCode::invalid_argument,
              "--to knows no target \"" + scheme +
                  "\"; give sqlite:FILE, kafka://BROKER/TOPIC or a folder. If the name of a folder "
                  "has a colon, begin it with ./");
}

Result<void> open_target(const Arguments& arguments, const client::Client& client,
                         const Interruption& interruption, Target& target) {
  const FeedChoice& choice = arguments.feed;
  const std::string scheme = scheme_of_target(choice.target);
  const bool is_folder = scheme.empty() && !choice.target.empty() && choice.target != "-";
  if (!choice.table.empty() && scheme != "sqlite:") {
    return fail(ErrorCode::invalid_argument, "--table needs --to sqlite:FILE");
  }
  if (choice.file_every_ms != 0 && !is_folder) {
    return fail(ErrorCode::invalid_argument, "--file-every needs --to with a folder");
  }
  if (!choice.kafka_config.empty() && scheme != "kafka:") {
    return fail(ErrorCode::invalid_argument, "--kafka-config needs --to kafka://BROKER/TOPIC");
  }
  const auto& name = choice.target;
  if (is_folder && (name.ends_with(".db") || name.ends_with(".sqlite"))) {
    return fail(ErrorCode::invalid_argument,
                "for a database, give --to sqlite:" + name + "; for a folder, end the name with /");
  }
  target.how_to_reset = "run the command once with --forget";
  const Patience patience = patience_of(choice, interruption);
  auto sink = scheme == "kafka:" ? open_kafka_sink(kafka_options(arguments, client, interruption))
                                 : open_sink(arguments, patience, target);
  if (!sink) return std::unexpected(sink.error());
  target.sink = *std::move(sink);

  std::string path = choice.cursor_file;
  if (is_folder && path.empty() && choice.reader.empty()) {
    path = choice.target + "/.cursor-" + choice.part_name();
  }
  if (path.empty()) return {};
  target.how_to_reset = "remove " + path + ". Then drop the records that do not come again";
  auto file =
      Outage("the cursor's file", patience).outlast([&path] { return CursorFile::open(path); });
  if (!file) return std::unexpected(file.error());
  target.cursor_file = *std::move(file);
  return {};
}

}  // namespace

Exit run_changes(const Arguments& arguments, client::Client& client,
                 const Interruption& interruption) {
  Target target;
  const auto ready = arguments.feed.forgets
                         ? client::FeedReader::forget(
                               client, {.bucket = arguments.bucket, .name = arguments.feed.reader})
                         : open_target(arguments, client, interruption, target);
  if (ready && arguments.feed.forgets) return Exit::success;
  const auto outcome =
      ready ? follow_feed(arguments, client, target, interruption)
            : failed_start(with_advice(ready.error(), arguments, target), interruption);
  return end_feed_command(arguments, outcome, interruption);
}

}  // namespace coterie::tool
