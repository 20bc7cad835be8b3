#include "node/ports/redis/lua/catalog.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "base/codec.h"
#include "base/limits/redis_limits.h"
#include "base/text/text.h"
#include "node/ports/redis/commands/server.h"
#include "node/ports/redis/commands/subcommands.h"
#include "node/ports/redis/formats/glob.h"
#include "node/ports/redis/formats/request.h"
#include "node/ports/redis/lua/script.h"
#include "redis_formats/dump/dumped.h"

namespace coterie::redis {
namespace {
namespace on_catalog {

// The sort keys besides those in catalog_records.h. None begins like that of a Redis key or
// element, so SCAN finds nothing here.
constexpr BytesView events_key = "e";
constexpr BytesView fingerprint_key = "h";
constexpr BytesView script_mark = "s";
constexpr BytesView age_mark = "t";
constexpr BytesView script_totals_key = "u";
constexpr BytesView after_scripts = "v";

BytesView value_at(registers::Draft& draft, BytesView key) {
  const auto entry = draft.get(key);
  return entry ? entry->value : BytesView();
}

Bytes script_key(BytesView hash) {
  return Bytes(script_mark) + lower_case(hash);
}

void keep_script(registers::Draft& draft, BytesView text) {
  const Bytes key = script_key(lua::sha1_hex(text));
  if (draft.get(key)) return;
  ByteReader totals(value_at(draft, script_totals_key));
  std::uint64_t count = totals.varint() + 1;
  std::uint64_t bytes = totals.varint() + text.size();
  for (; count > limits::redis_known_scripts || bytes > limits::redis_known_script_bytes; --count) {
    const RegisterEntry oldest = draft.at(draft.position(age_mark));
    if (!oldest.sort_key.starts_with(age_mark)) break;
    bytes -= value_at(draft, oldest.value).size();
    draft.remove(oldest.value);
    draft.remove(oldest.sort_key);
  }
  Bytes age(age_mark);
  ByteWriter(age).u64_sorted(draft.next_revision());
  Bytes new_totals;
  ByteWriter(new_totals).varint(count);
  ByteWriter(new_totals).varint(bytes);
  draft.put(key, text, 0);
  draft.put(age, key, 0);
  draft.put(script_totals_key, new_totals, 0);
}

Bytes state_for(registers::Draft& draft, BytesView known) {
  Bytes out;
  ByteWriter writer(out);
  const BytesView fingerprint = value_at(draft, fingerprint_key);
  writer.sized(value_at(draft, events_key));
  writer.sized(fingerprint);
  if (fingerprint != known) writer.sized(value_at(draft, catalog_libraries_key));
  return out;
}

/// Executes one FUNCTION command on the encoded libraries `stored`.
class FunctionCommand {
 public:
  FunctionCommand(BytesView stored, Words words, Reply& reply, Effects& effects)
      : stored_(stored), words_(words), reply_(reply), effects_(effects) {}

  /// Returns the encoded libraries if the command has changed them. They are empty after a flush.
  [[nodiscard]] std::optional<Bytes> run() {
    dispatch();
    return std::move(changed_);
  }

 private:
  void dispatch() {
    const auto chosen = choose_subcommand(*find_command("function"), words_,
                                          {{"load", -3},
                                           {"delete", 3},
                                           {"flush", -2},
                                           {"restore", -3},
                                           {"list", -2},
                                           {"dump", 2},
                                           {"stats", 2},
                                           {"kill", 2}});
    if (!chosen) return reply_.append(chosen.error());
    if (*chosen == "kill") return reply_.error("NOTBUSY No scripts in execution right now.");
    if (*chosen == "flush") return flush();
    auto stored = decode_libraries(stored_);
    if (!stored) return reply_.error("ERR the stored functions are malformed; use FUNCTION FLUSH");
    all_ = *std::move(stored);
    if (*chosen == "load") return load();
    if (*chosen == "delete") return remove();
    if (*chosen == "restore") return restore();
    if (*chosen == "list") return list();
    *chosen == "dump" ? dump() : count();
  }

  void load() {
    for (const BytesView option : words_.subspan(2, words_.size() - 3)) {
      if (is_word(option, "replace")) continue;
      return reply_.error("ERR Unknown option given: " + Bytes(option.substr(0, 128)));
    }
    const auto name = library_name_in(words_.back());
    if (!name) return reply_.error(name.error());
    if (erase(*name) && words_.size() == 3) {
      return reply_.error("ERR Library '" + Bytes(*name) + "' already exists");
    }
    if (add(words_.back()) && store()) reply_.bulk(*name);
  }

  void remove() {
    if (!erase(words_[2])) return reply_.error("ERR Library not found");
    if (store()) reply_.ok();
  }

  void flush() {
    if (!is_valid_flush(words_.subspan(1))) {
      return reply_.error("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
    }
    changed_.emplace();
    reply_.ok();
  }

  void restore() {
    const BytesView policy = words_.size() > 3 ? words_[3] : "append";
    const bool replaces = is_word(policy, "replace");
    if (is_word(policy, "flush")) all_.clear();
    if (words_.size() > 4 || !(replaces || is_word(policy, "flush") || is_word(policy, "append"))) {
      return reply_.error(
          "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
    }
    const auto codes = read_function_dump(words_[2], 2 * limits::redis_library_bytes);
    if (!codes) return reply_.error(codes.error());
    for (const Bytes& code : *codes) {
      const auto name = library_name_in(code);
      if (!name) return reply_.error(name.error());
      if (erase(*name) && !replaces) {
        return reply_.error("ERR Library " + Bytes(*name) + " already exists");
      }
      if (!add(code)) return;
    }
    if (store()) reply_.ok();
  }

  void list() {
    bool with_code = false;
    Bytes pattern = "*";
    for (std::size_t i = 2; i < words_.size(); ++i) {
      if (is_word(words_[i], "withcode")) {
        with_code = true;
      } else if (!is_word(words_[i], "libraryname")) {
        return reply_.error("ERR Unknown argument " + Bytes(words_[i].substr(0, 128)));
      } else if (++i == words_.size()) {
        return reply_.error("ERR library name argument was not given");
      } else {
        pattern = lower_case(words_[i]);
      }
    }
    std::erase_if(all_,
                  [&](const Library& each) { return !matches(pattern, lower_case(each.name)); });
    reply_.array(all_.size());
    for (const Library& library : all_) {
      reply_.map(with_code ? 4 : 3);
      write_texts({"library_name", library.name, "engine", "LUA", "functions"});
      reply_.array(library.functions.size());
      for (const Library::Function& function : library.functions) describe(function);
      if (with_code) write_texts({"library_code", library.code});
    }
  }

  void describe(const Library::Function& function) {
    reply_.map(3);
    write_texts({"name", function.name, "description"});
    reply_.bulk_or_null(function.description);
    reply_.bulk("flags");
    std::vector<BytesView> flags;
    for (std::size_t i = 0; i < script_flags.size(); ++i) {
      if ((function.flags >> i & 1) != 0) flags.push_back(script_flags[i]);
    }
    reply_.set(flags.size());
    for (const BytesView flag : flags) reply_.status(flag);
  }

  void dump() {
    std::vector<BytesView> codes;
    for (const Library& library : all_) codes.emplace_back(library.code);
    reply_.bulk(write_function_dump(codes));
  }

  void count() {
    std::size_t functions = 0;
    for (const Library& library : all_) functions += library.functions.size();
    reply_.map(2);
    reply_.bulk("running_script");
    reply_.null();
    reply_.bulk("engines");
    reply_.map(1);
    reply_.bulk("LUA");
    reply_.map(2);
    reply_.bulk("libraries_count");
    reply_.count(all_.size());
    reply_.bulk("functions_count");
    reply_.count(functions);
  }

  void write_texts(std::initializer_list<BytesView> texts) {
    for (const BytesView text : texts) reply_.bulk(text);
  }

  bool erase(BytesView name) {
    return std::erase_if(all_, [name](const Library& each) { return each.name == name; }) > 0;
  }

  // If add() or store() returns false, it has written the error.
  bool add(BytesView code) {
    if (all_.size() == limits::redis_libraries) {
      return refuse("ERR there may be " + std::to_string(limits::redis_libraries) + " libraries");
    }
    auto library = lua::inspect_library(code, effects_);
    if (!library) return refuse(library.error());
    all_.push_back(*std::move(library));
    return true;
  }

  bool store() {
    std::set<Bytes> names;
    for (const Library& library : all_) {
      for (const Library::Function& function : library.functions) {
        if (names.insert(lower_case(function.name)).second) continue;
        return refuse("ERR Function " + function.name + " already exists");
      }
    }
    Bytes bytes = encode(all_);
    if (bytes.size() > limits::redis_library_bytes) {
      return refuse("ERR all libraries together may have " +
                    std::to_string(limits::redis_library_bytes) + " bytes");
    }
    changed_ = std::move(bytes);
    return true;
  }

  bool refuse(BytesView error) {
    reply_.error(error);
    return false;
  }

  BytesView stored_;
  Words words_;
  Reply& reply_;
  Effects& effects_;  // all libraries of one command share a budget of steps
  Libraries all_;
  std::optional<Bytes> changed_;
};

void store_libraries(registers::Draft& draft, BytesView bytes) {
  if (bytes.empty()) {
    draft.remove(catalog_libraries_key);
    draft.remove(fingerprint_key);
    return;
  }
  const Bytes fingerprint = lua::sha1_hex(bytes);
  if (fingerprint == value_at(draft, fingerprint_key)) return;
  draft.put(catalog_libraries_key, bytes, 0);
  draft.put(fingerprint_key, fingerprint, 0);
}

std::optional<Bytes> read(registers::Draft& draft, Words words) {
  if (words[0] == "exists") return draft.get(catalog_presence_key) ? "1" : "";
  if (words[0] == "read" && words.size() == 2) return state_for(draft, words[1]);
  if (words[0] == "find-script" && words.size() == 2) {
    const auto entry = draft.get(script_key(words[1]));
    return entry ? '+' + Bytes(entry->value) : Bytes();
  }
  if (words[0] != "have-scripts") return std::nullopt;
  Bytes out;
  for (const BytesView hash : words.subspan(1)) out += draft.get(script_key(hash)) ? '1' : '0';
  return out;
}

/// Returns false if the command is unknown.
bool change(registers::Draft& draft, Words words) {
  if (words[0] == "keep-script" && words.size() == 2) {
    keep_script(draft, words[1]);
  } else if (words[0] == "forget-scripts") {
    draft.remove_range(script_mark, after_scripts);
  } else if (words[0] == "set-events" && words.size() == 2) {
    if (words[1].empty()) draft.remove(events_key);
    if (words[1] != value_at(draft, events_key)) draft.put(events_key, words[1], 0);
  } else {
    return false;
  }
  return true;
}

}  // namespace on_catalog
}  // namespace

Result<Bytes> run_catalog(registers::Draft& draft, BytesView arguments, CpuClock cpu_clock) {
  const auto request = decode_request(arguments);
  if (!request) return std::unexpected(request.error());
  if (request->commands.size() == 1) {
    const Words words = request->commands[0];
    if (auto found = on_catalog::read(draft, words)) return *std::move(found);
    // This record stays when all else is removed, so that the catalog never moves to another
    // bucket.
    if (!request->only_reads && !draft.get(catalog_presence_key)) {
      draft.put(catalog_presence_key, "", 0);
    }
    if (!request->only_reads && on_catalog::change(draft, words)) return Bytes();
    if (is_word(words[0], "function") && words.size() > 1 &&
        !(request->only_reads && changes_functions(words))) {
      Reply reply(request->version);
      Effects effects;
      effects.cpu_clock = cpu_clock;
      const BytesView stored = on_catalog::value_at(draft, catalog_libraries_key);
      if (const auto changed = on_catalog::FunctionCommand(stored, words, reply, effects).run())
        on_catalog::store_libraries(draft, *changed);
      return reply.take();
    }
  }
  return fail(ErrorCode::invalid_argument, "the command for the Redis catalog is malformed");
}

Libraries libraries_after(const Libraries& libraries, std::span<const Bytes> commands,
                          CpuClock cpu_clock) {
  Effects effects;
  effects.cpu_clock = cpu_clock;
  Bytes stored = encode(libraries);
  for (const Bytes& command : commands) {
    ByteReader reader(command);
    const auto words = read_command(reader);
    Reply unused(Version::resp2);
    if (auto changed = on_catalog::FunctionCommand(stored, words, unused, effects).run())
      stored = *std::move(changed);
  }
  return decode_libraries(stored).value_or(Libraries());
}

std::optional<CatalogState> decode_catalog_state(BytesView bytes) {
  ByteReader reader(bytes);
  CatalogState out{.event_setting = Bytes(reader.sized()), .fingerprint = Bytes(reader.sized())};
  if (reader.left() > 0) {
    out.libraries = decode_libraries(reader.sized());
    if (!out.libraries) return std::nullopt;
  }
  return reader.finished() ? std::optional(std::move(out)) : std::nullopt;
}

}  // namespace coterie::redis
