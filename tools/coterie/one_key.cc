// The commands `get`, `put` and `delete`, and those that change a key of a merging bucket.

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <iostream>
#include <iterator>
#include <utility>

#include "base/env/posix/system.h"
#include "tools/coterie/commands.h"
#include "tools/coterie/files/json.h"
#include "tools/coterie/files/key_text.h"
#include "tools/coterie/output.h"
#include "tools/coterie/redis_keys.h"

namespace coterie::tool {
namespace {

/// The timeout of an extra read whose only purpose is advice for the user.
constexpr std::chrono::milliseconds hint_time_most{2000};

std::chrono::milliseconds time_for_hint(const Arguments& arguments) {
  return std::min(hint_time_most, std::chrono::milliseconds(arguments.deadline_ms));
}

/// Returns the quorum of the extra read, which must not need more owners than the command itself.
client::Quorum quorum_for_hint(const Arguments& arguments) {
  return arguments.r == client::Quorum{} ? arguments.w : arguments.r;
}

enum class Missed { nothing, sort_keys, unknown };

constexpr const char* failed_check =
    "the check for records with sort keys has failed. To see them, run coterie export KEY";

/// Finds out whether the user has named no sort key, although the key has records with one.
Missed missed_records(const Arguments& arguments, client::Client& client) {
  // In a Redis database, the sort keys belong to Redis keys.
  if (!arguments.sort_key.empty() || redis_database_of(arguments.bucket, client))
    return Missed::nothing;
  const client::Range range{
      .bucket = arguments.bucket, .partition_key = arguments.key, .sort_key_from = Bytes(1, '\0')};
  const auto time = time_for_hint(arguments);
  const client::ScanOptions options{
      .deadline = time, .r = quorum_for_hint(arguments), .page_records = 1};
  const Instant end = SystemClock().now() + time;
  Result<client::ScanPage> page;
  do {
    page = client.scan(range, page->next, options);
  } while (page && page->records.empty() && !page->is_last && SystemClock().now() < end);
  if (page && !page->records.empty()) return Missed::sort_keys;
  return page && page->is_last ? Missed::nothing : Missed::unknown;
}

/// Says what the command leaves out if the key has sort keys, and what to run instead.
std::string sort_key_advice(const Arguments& arguments) {
  if (arguments.command == Command::get) {
    return "it has records with sort keys. Name one with --sort-key, or print all with coterie "
           "export KEY";
  }
  return arguments.command == Command::remove
             ? "its records with sort keys remain. Delete one with --sort-key, some with --from, "
               "--to or --prefix, or all with --all"
             : "its records with sort keys keep their expiry. Name one with --sort-key";
}

bool has_padded_record(const Arguments& arguments, client::Client& client) {
  client::Key key = key_of(arguments);
  key.sort_key = numeric_sort_key(arguments.sort_key).value_or(arguments.sort_key);
  if (key.sort_key == arguments.sort_key) return false;
  const auto read =
      client.get(key, {.deadline = time_for_hint(arguments), .r = quorum_for_hint(arguments)});
  return read && read->is_found();
}

Error missing_record(const Arguments& arguments, client::Client& client) {
  if (has_padded_record(arguments, client)) {
    return {ErrorCode::not_found, "not found, but the padded sort key exists; add --numeric-sort"};
  }
  const Missed missed = missed_records(arguments, client);
  if (missed == Missed::nothing) return {ErrorCode::not_found, "not found"};
  if (missed == Missed::unknown) {
    return {ErrorCode::not_found,
            std::string("the record without a sort key was not found, but ") + failed_check};
  }
  return {ErrorCode::not_found,
          "the key has no record without a sort key, but " + sort_key_advice(arguments)};
}

void tell_of_survivors(const Arguments& arguments, client::Client& client) {
  const auto read = client.get(
      key_of(arguments), {.deadline = time_for_hint(arguments), .r = quorum_for_hint(arguments)});
  if (!read || !read->is_found()) return;
  const std::size_t values = read->siblings.size();
  tell("the key still has " + std::to_string(values) + (values == 1 ? " value" : " values") +
       " that the delete has not seen. To delete everything, repeat it" +
       (arguments.context ? " without --context" : ""));
}

void tell_of_sort_keys(const Arguments& arguments, client::Client& client) {
  const Missed missed = missed_records(arguments, client);
  if (missed == Missed::nothing) return;
  tell("this has changed only the key's record without a sort key; " +
       (missed == Missed::unknown ? failed_check : sort_key_advice(arguments)));
}

client::PutOptions put_options(const Arguments& arguments) {
  return {.w = arguments.w,
          .sloppy = arguments.sloppy,
          .time_to_live = std::chrono::milliseconds(arguments.time_to_live_ms),
          .r = arguments.r,
          .precheck = arguments.precheck};
}

Result<client::GetResult> read_before_write(const Arguments& arguments, client::Client& client) {
  // A local write must not wait for other sites to read its context.
  const bool is_local =
      arguments.w.count == client::Quorum::local && arguments.r == client::Quorum{};
  return client.get(key_of(arguments),
                    {.r = is_local ? arguments.w : arguments.r, .sloppy = arguments.sloppy});
}

/// Returns the context to send with a put. Reads the key to get it, unless the user gave a context
/// or asked for a blind put, or the bucket merges.
Result<client::Context> context_for(const Arguments& arguments, client::Client& client) {
  if (arguments.context) return client::Context::from_bytes(*arguments.context);
  if (arguments.is_blind || arguments.precheck == client::Precheck::absent)
    return client::Context();
  if (client.is_merging(arguments.bucket)) return client::Context();  // the node reads the key
  auto read = read_before_write(arguments, client);
  if (!read) return std::unexpected(read.error());
  return std::move(read->context);
}

/// Deletes the record, and fails with `not_found` if it had no value. In an eventual bucket, it
/// writes the tombstone even then, because an owner that the read has not asked may hold a value.
Result<client::PutResult> remove_record(const Arguments& arguments, client::Client& client) {
  const client::Key key = key_of(arguments);
  const client::PutOptions options = put_options(arguments);
  if (arguments.context || arguments.precheck != client::Precheck::none) {
    return client.remove(key, client::Context::from_bytes(arguments.context.value_or("")), options);
  }
  if (client.is_merging(arguments.bucket)) {
    auto removed = client.change(key, client::ValueChange().remove_key(), options);
    if (!removed || removed->outcomes.front().number != 0) return removed;
  } else {
    const auto read = read_before_write(arguments, client);
    if (!read) return std::unexpected(read.error());
    if (read->is_found() || !client.is_linearizable(arguments.bucket)) {
      auto removed = client.remove(key, read->context, options);
      if (!removed || read->is_found()) return removed;
    }
  }
  return std::unexpected(missing_record(arguments, client));
}

void tell_of_site(const std::string& other_site) {
  if (other_site.empty()) return;
  std::fprintf(stderr, "coterie: site %s has answered, because this client's site could not\n",
               other_site.c_str());
}

void tell_of_detours(const client::PutResult& result) {
  tell_of_site(result.other_site);
  if (result.stand_ins == 0) return;
  std::fprintf(stderr,
               "coterie: owners are away; %u other nodes store the write until they are back\n",
               static_cast<unsigned>(result.stand_ins));
}

Exit report_write(const Arguments& arguments, const Result<client::PutResult>& result) {
  if (!result) return complain(arguments, result.error());
  if (arguments.json) {
    std::printf("%s\n", to_json(key_of(arguments), *result).c_str());
    return Exit::success;
  }
  tell_of_detours(*result);
  if (arguments.command != Command::remove && result->siblings > 1) {
    std::fprintf(stderr,
                 "coterie: the key has %u concurrent values now. coterie get prints them; coterie "
                 "put without --blind replaces them\n",
                 static_cast<unsigned>(result->siblings));
  }
  return Exit::success;
}

Exit report_removal(const Arguments& arguments, client::Client& client,
                    const Result<client::PutResult>& result) {
  const Exit exit = report_write(arguments, result);
  if (!result) return exit;
  // `siblings` may count the tombstone itself, so only a read shows whether a value remains.
  if (result->siblings > 0) tell_of_survivors(arguments, client);
  tell_of_sort_keys(arguments, client);
  return exit;
}

void print_values(const client::GetResult& result) {
  const bool has_several = result.siblings.size() > 1;
  const bool ends_lines = has_several || isatty(STDOUT_FILENO) != 0;
  for (const auto& sibling : result.siblings) {
    const Bytes text = readable_value(sibling.type, sibling.value);
    std::fwrite(text.data(), 1, text.size(), stdout);
    if (ends_lines || sibling.type != client::ValueType::text) std::fputc('\n', stdout);
  }
  if (!has_several) return;
  std::fprintf(stderr,
               "coterie: the key has %zu concurrent values, printed one per line; coterie put "
               "without --blind "
               "replaces them\n",
               result.siblings.size());
}

client::ValueChange change_of(const Arguments& arguments) {
  using enum merging::Verb;
  const TypedChoice& typed = arguments.typed;
  const std::int64_t amount = arguments.coordination.amount;
  client::ValueChange out;
  if (arguments.context) out.only_seen(client::Context::from_bytes(*arguments.context));
  if (typed.verb == add && typed.field) return out.add_to_field(*typed.field, amount);
  if (typed.verb == add) return out.add(amount);
  if (typed.verb == expire_in) return out.expire_in(std::chrono::milliseconds(typed.expires_in_ms));
  if (typed.verb == persist) return out.persist();
  for (auto word = typed.words.begin(); word != typed.words.end(); ++word) {
    merging::Operation operation{.verb = typed.verb, .name = *word};
    if (typed.verb == set_field) operation.text = *++word;
    out.append(operation);
  }
  return out;
}

}  // namespace

client::Key key_of(const Arguments& arguments) {
  return {
      .bucket = arguments.bucket, .partition_key = arguments.key, .sort_key = arguments.sort_key};
}

client::Range range_of(const Arguments& arguments) {
  return {.bucket = arguments.bucket,
          .partition_key = arguments.key,
          .sort_key_from = arguments.sort_key,
          .sort_key_to = arguments.sort_key_to,
          .sort_key_prefix = arguments.sort_key_prefix};
}

Exit complain(const Arguments& arguments, const Error& error) {
  std::fprintf(stderr, "coterie: %s\n", error.message.c_str());
  if (arguments.json) std::printf("%s\n", to_json(error).c_str());
  return exit_of(error);
}

Exit run_get(const Arguments& arguments, client::Client& client) {
  auto result = client.get(key_of(arguments), {.r = arguments.r, .sloppy = arguments.sloppy});
  if (!result) {
    if (exit_of(result.error()) == Exit::usage) warn_of_redis_database(arguments, client);
    return complain(arguments, result.error());
  }
  const auto text = read_redis_string(arguments, client, result->is_found());
  if (!text) return complain(arguments, text.error());
  // The context and the revision stay those of the plain record, which a put would write.
  if (*text) result->siblings.push_back(**text);
  if (arguments.json) {
    std::printf("%s\n", to_json(key_of(arguments), *result).c_str());
    return result->is_found() ? Exit::success : Exit::not_found;
  }
  tell_of_site(result->other_site);
  if (result->stand_ins > 0) {
    std::fprintf(stderr,
                 "coterie: owners are away, and %u other nodes answered for them; values that only "
                 "those owners have are missing\n",
                 static_cast<unsigned>(result->stand_ins));
  }
  if (result->is_found()) {
    print_values(*result);
  } else {
    tell(missing_record(arguments, client).message);
  }
  return result->is_found() ? Exit::success : Exit::not_found;
}

Exit run_put(const Arguments& arguments, client::Client& client) {
  warn_of_redis_database(arguments, client);
  Bytes value = arguments.value;
  if (value == "-") {
    value.assign(std::istreambuf_iterator<char>(std::cin), std::istreambuf_iterator<char>());
  }
  if (arguments.coordination.has_condition()) {
    return run_conditional_put(arguments, client, std::move(value));
  }
  auto context = context_for(arguments, client);
  if (!context) return complain(arguments, context.error());
  return report_write(arguments, client.write({.key = key_of(arguments),
                                               .value = std::move(value),
                                               .context = std::move(*context)},
                                              put_options(arguments)));
}

Exit run_remove(const Arguments& arguments, client::Client& client) {
  warn_of_redis_database(arguments, client);
  return report_removal(arguments, client, remove_record(arguments, client));
}

Exit run_typed(const Arguments& arguments, client::Client& client) {
  const auto result =
      client.change(key_of(arguments), change_of(arguments), put_options(arguments));
  if (!result) return complain(arguments, result.error());
  std::int64_t number = 0;
  for (const client::ChangeOutcome& outcome : result->outcomes) number += outcome.number;
  const merging::Verb verb = arguments.typed.verb;
  const bool is_about_expiry = verb == merging::Verb::expire_in || verb == merging::Verb::persist;
  if (is_about_expiry && number == 0 && result->siblings == 0) {
    return complain(arguments, missing_record(arguments, client));
  }
  if (is_about_expiry) tell_of_sort_keys(arguments, client);
  if (arguments.json) {
    std::puts(
        change_to_json(key_of(arguments), *result, number, verb == merging::Verb::add).c_str());
    return Exit::success;
  }
  tell_of_detours(*result);
  if (!is_about_expiry) std::puts(std::to_string(number).c_str());
  return Exit::success;
}

}  // namespace coterie::tool
