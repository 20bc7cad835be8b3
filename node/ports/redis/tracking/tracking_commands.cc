#include "node/ports/redis/tracking/tracking_commands.h"

#include <iterator>
#include <string>
#include <vector>

#include "node/ports/redis/formats/numbers.h"
#include "node/ports/redis/tracking/tracking_limits.h"

namespace coterie::redis {
namespace on_tracking {
namespace {

using Mode = Tracking::Mode;

struct Options {
  bool is_broadcast = false;
  bool opts_in = false;
  bool opts_out = false;
  bool skips_own_writes = false;
  std::uint64_t redirect = 0;
  std::vector<BytesView> prefixes;
};

std::unexpected<Bytes> refuse(BytesView error) {
  return std::unexpected(Bytes(error));
}

Bytes wrong_count(BytesView name) {
  return "ERR wrong number of arguments for 'client|" + Bytes(name) + "' command";
}

Refusable<Options> read_options(Words words) {
  Options out;
  for (std::size_t i = 0; i < words.size(); ++i) {
    const bool has_value = i + 1 < words.size();
    if (is_word(words[i], "redirect") && has_value) {
      if (out.redirect != 0)
        return refuse("ERR A client can only redirect to a single other client");
      const auto id = read_integer(words[++i]);
      if (!id || *id <= 0) return refuse(id ? no_redirect_target : not_an_integer);
      out.redirect = static_cast<std::uint64_t>(*id);
    } else if (is_word(words[i], "prefix") && has_value) {
      out.prefixes.push_back(words[++i]);
    } else if (is_word(words[i], "bcast")) {
      out.is_broadcast = true;
    } else if (is_word(words[i], "optin")) {
      out.opts_in = true;
    } else if (is_word(words[i], "optout")) {
      out.opts_out = true;
    } else if (is_word(words[i], "noloop")) {
      out.skips_own_writes = true;
    } else {
      return refuse(syntax_error);
    }
  }
  return out;
}

Refusable<Mode> mode_of(const Options& options, Mode before) {
  if (!options.is_broadcast && !options.prefixes.empty()) {
    return refuse("ERR PREFIX option requires BCAST mode to be enabled");
  }
  const auto refuse_switch = [](const Bytes& what) {
    return refuse("ERR You can't switch " + what +
                  " before disabling tracking for this client, and then re-enabling it with a "
                  "different mode.");
  };
  if (before != Mode::off && options.is_broadcast != (before == Mode::broadcast)) {
    return refuse_switch("BCAST mode on/off");
  }
  if (options.is_broadcast && (options.opts_in || options.opts_out)) {
    return refuse("ERR OPTIN and OPTOUT are not compatible with BCAST");
  }
  if (options.opts_in && options.opts_out) {
    return refuse("ERR You can't specify both OPTIN mode and OPTOUT mode");
  }
  if ((options.opts_in && before == Mode::opt_out) ||
      (options.opts_out && before == Mode::opt_in)) {
    return refuse_switch("OPTIN/OPTOUT mode");
  }
  if (options.is_broadcast) return Mode::broadcast;
  if (options.opts_in) return Mode::opt_in;
  return options.opts_out ? Mode::opt_out : Mode::reads;
}

Refusable<void> add_prefixes(Tracking& tracking, Words added) {
  for (const BytesView prefix : added) tracking.prefix_bytes += prefix.size();
  if (tracking.prefixes.size() + added.size() > limits::tracking_prefixes ||
      tracking.prefix_bytes > limits::tracking_prefix_bytes) {
    return refuse("ERR a connection may track " + std::to_string(limits::tracking_prefixes) +
                  " prefixes with " + std::to_string(limits::tracking_prefix_bytes) + " bytes");
  }
  for (std::size_t i = 0; i < added.size(); ++i) {
    const BytesView prefix = added[i];
    const auto overlaps = [prefix](BytesView other) {
      return prefix.starts_with(other) || other.starts_with(prefix);
    };
    const auto refuse_overlap = [prefix](const Bytes& kind, BytesView other) {
      return refuse("ERR Prefix '" + Bytes(prefix) + "' overlaps with " + kind + " prefix '" +
                    Bytes(other) + "'. Prefixes for a single client must not overlap.");
    };
    for (const Bytes& other : tracking.prefixes) {
      if (overlaps(other)) return refuse_overlap("an existing", other);
    }
    for (const BytesView other : added.subspan(i + 1)) {
      if (overlaps(other)) return refuse_overlap("another provided", other);
    }
  }
  for (const BytesView prefix : added) tracking.prefixes.emplace(prefix);
  if (added.empty()) tracking.prefixes.emplace();
  return {};
}

Bytes caching(Tracking& tracking, BytesView word) {
  if (!tracking.is_on()) {
    return error_reply(
        "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or "
        "OPTOUT mode enabled");
  }
  const bool is_yes = is_word(word, "yes");
  if (!is_yes && !is_word(word, "no")) return error_reply(syntax_error);
  if (tracking.mode != (is_yes ? Mode::opt_in : Mode::opt_out)) {
    return error_reply(
        is_yes ? "ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode."
               : "ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.");
  }
  tracking.has_caching = true;
  return Bytes(ok_reply);
}

void write_redirect(const Tracking& tracking, Reply& reply) {
  reply.integer(tracking.is_on() ? static_cast<std::int64_t>(tracking.redirect) : -1);
}

void describe(const Tracking& tracking, Reply& reply) {
  std::vector<BytesView> flags = {tracking.is_on() ? "on" : "off"};
  if (tracking.mode == Mode::broadcast) flags.emplace_back("bcast");
  if (tracking.mode == Mode::opt_in) flags.emplace_back("optin");
  if (tracking.mode == Mode::opt_out) flags.emplace_back("optout");
  if (tracking.has_caching) {
    flags.emplace_back(tracking.mode == Mode::opt_in ? "caching-yes" : "caching-no");
  }
  if (tracking.skips_own_writes) flags.emplace_back("noloop");
  if (tracking.is_redirect_broken) flags.emplace_back("broken_redirect");
  reply.map(3);
  reply.bulk("flags");
  reply.set(flags.size());
  for (const BytesView flag : flags) reply.bulk(flag);
  reply.bulk("redirect");
  write_redirect(tracking, reply);
  reply.bulk("prefixes");
  reply.array(tracking.prefixes.size());
  for (const Bytes& prefix : tracking.prefixes) reply.bulk(prefix);
}

}  // namespace
}  // namespace on_tracking

Refusable<Tracking> tracking_after(const Tracking& before, Words words) {
  if (words.size() < 3) return std::unexpected(on_tracking::wrong_count("tracking"));
  const auto options = on_tracking::read_options(words.subspan(3));
  if (!options) return std::unexpected(options.error());
  if (is_word(words[2], "off")) return Tracking();
  if (!is_word(words[2], "on")) return on_tracking::refuse(syntax_error);
  const auto mode = on_tracking::mode_of(*options, before.mode);
  if (!mode) return std::unexpected(mode.error());
  Tracking after{.mode = *mode,
                 .skips_own_writes = options->skips_own_writes,
                 .redirect = options->redirect,
                 .prefixes = before.prefixes,
                 .prefix_bytes = before.prefix_bytes};
  if (!options->is_broadcast) return after;
  const auto added = on_tracking::add_prefixes(after, options->prefixes);
  if (!added) return std::unexpected(added.error());
  return after;
}

std::optional<Bytes> run_on_tracking(Caller& caller, Words words) {
  if (is_word(words[1], "caching")) {
    return words.size() == 3 ? on_tracking::caching(caller.tracking, words[2])
                             : error_reply(on_tracking::wrong_count("caching"));
  }
  const bool is_info = is_word(words[1], "trackinginfo");
  if (!is_info && !is_word(words[1], "getredir")) return std::nullopt;
  if (words.size() != 2) {
    return error_reply(on_tracking::wrong_count(is_info ? "trackinginfo" : "getredir"));
  }
  Reply reply(caller.version);
  (is_info ? on_tracking::describe : on_tracking::write_redirect)(caller.tracking, reply);
  return reply.take();
}

std::optional<BytesView> prefix_of(const Tracking& tracking, BytesView key) {
  const auto& prefixes = tracking.prefixes;
  const auto after = prefixes.upper_bound(key);
  if (after == prefixes.begin()) return std::nullopt;
  if (key.starts_with(*std::prev(after))) return *std::prev(after);
  // Only the empty prefix can overlap with others.
  return prefixes.begin()->empty() ? std::optional(BytesView()) : std::nullopt;
}

}  // namespace coterie::redis
