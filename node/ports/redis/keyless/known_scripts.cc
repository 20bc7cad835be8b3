#include "node/ports/redis/keyless/known_scripts.h"

#include <algorithm>
#include <utility>

#include "base/limits/redis_limits.h"
#include "base/text/text.h"
#include "node/accounts/user.h"
#include "node/ports/redis/commands/server.h"
#include "node/ports/redis/commands/subcommands.h"
#include "node/ports/redis/lua/script.h"

namespace coterie::redis {
namespace {

constexpr std::size_t sha1_digits = 40;

bool may_store_scripts(const Caller& caller) {
  const auto writes_keys = [](const accounts::Grant& grant) {
    return grant.role >= accounts::Role::write && grant.scope != accounts::Scope::channels;
  };
  return caller.account == nullptr || std::ranges::any_of(caller.account->grants, writes_keys);
}

}  // namespace

KnownScripts::KnownScripts(std::shared_ptr<Broadcasts> broadcasts, CatalogCopy& catalog)
    : broadcasts_(std::move(broadcasts)), catalog_(catalog) {
  broadcasts_->listen(
      [this](const Broadcasts::Message& message, Broadcasts::Counts&) { hear(message); });
}

bool KnownScripts::execute(const Command& command, Words words, Caller& caller, Done& done) {
  if (command.name != "script") return false;
  const auto chosen =
      choose_subcommand(command, words, {{"load", 3}, {"exists", -3}, {"flush", -2}, {"kill", 2}});
  chosen ? serve(*chosen, words, caller, done) : done(chosen.error());
  return true;
}

bool KnownScripts::is_ready_for(Words words) {
  if (!is_word(words[0], "evalsha") && !is_word(words[0], "evalsha_ro")) return true;
  return words.size() < 3 || words[1].size() != sha1_digits || use(words[1]) != nullptr;
}

void KnownScripts::prepare(Words words, Done done) {
  // After an error the client gets NOSCRIPT, and so it sends the script's text.
  catalog_.ask(
      {.only_reads = true, .commands = {{"find-script", words[1]}}},
      [this, flushes = flushes_, go_on = std::move(done)](const Result<BytesView>& found) mutable {
        if (found && !found->empty() && flushes == flushes_) keep(found->substr(1));
        go_on({});
      });
}

Refusable<void> KnownScripts::rewrite(std::vector<BytesView>& words, QueuedLibraries* /*queued*/) {
  if (!is_word(words[0].substr(0, 4), "eval")) return {};
  const bool only_reads = is_word(words[0], "evalsha_ro");
  if (only_reads || is_word(words[0], "evalsha")) {
    const Bytes* text = use(words[1]);
    if (text == nullptr) return std::unexpected(Bytes(lua::no_script));
    rewritten_ = *text;
    words[0] = only_reads ? "eval_ro" : "eval";
    words[1] = rewritten_;
  } else if (use(lua::sha1_hex(words[1])) == nullptr) {
    if (auto error = lua::compile_error(words[1])) return std::unexpected(*std::move(error));
    broadcasts_->send({Broadcasts::Topic::keep_script, {Bytes(words[1])}});
  }
  return {};
}

void KnownScripts::serve(std::string_view subcommand, Words words, const Caller& caller,
                         Done& done) {
  Reply reply(Version::resp2);  // the replies to SCRIPT are the same in RESP2 and RESP3
  if (subcommand == "load") {
    if (const auto error = lua::compile_error(words[2])) return done(error_reply(*error));
    reply.bulk(lua::sha1_hex(words[2]));
    std::optional<Request> change;
    if (may_store_scripts(caller)) change = Request{.commands = {{"keep-script", words[2]}}};
    return tell_all(change, {Broadcasts::Topic::keep_script, {Bytes(words[2])}}, reply.take(),
                    done);
  }
  if (subcommand == "exists") return check(words.subspan(2), done);
  if (subcommand == "kill") {
    reply.error("NOTBUSY No scripts in execution right now.");
  } else if (is_valid_flush(words.subspan(1))) {
    return tell_all(Request{.commands = {{"forget-scripts"}}},
                    {Broadcasts::Topic::forget_scripts, {}}, Bytes(ok_reply), done);
  } else {
    reply.error("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
  }
  done(reply.take());
}

void KnownScripts::check(Words hashes, Done& done) {
  Request request{.only_reads = true, .commands = {{"have-scripts"}}};
  std::vector<bool> are_known;
  for (const BytesView hash : hashes) {
    are_known.push_back(use(hash) != nullptr);
    if (!are_known.back()) request.commands[0].push_back(hash);
  }
  auto then = [known = std::move(are_known),
               answer = std::move(done)](const Result<BytesView>& stored) mutable {
    ByteReader digits(stored.value_or(""));
    Reply reply(Version::resp2);
    reply.array(known.size());
    for (const bool is_known : known) reply.integer(is_known || digits.u8() == '1' ? 1 : 0);
    answer(reply.take());
  };
  request.commands[0].size() == 1 ? then(BytesView()) : catalog_.ask(request, std::move(then));
}

void KnownScripts::tell_all(const std::optional<Request>& change, Broadcasts::Message message,
                            Bytes reply, Done& done) {
  auto then = [text = std::move(reply),
               answer = std::move(done)](const Refusable<Broadcasts::Counts>& counts) mutable {
    answer(counts ? text : error_reply(counts.error()));
  };
  if (!change) return broadcasts_->send(std::move(message), std::move(then));
  catalog_.ask(*change, [this, told = std::move(message),
                         last = std::move(then)](const Result<BytesView>& stored) mutable {
    // Scripts also work where they cannot be stored. They are then only kept in memory.
    const bool goes_on = stored || stored.error().code == ErrorCode::unsupported_version ||
                         stored.error().code == ErrorCode::read_only;
    if (goes_on) return broadcasts_->send(std::move(told), std::move(last));
    last(std::unexpected(error_prefix(stored.error()) +
                         " the scripts cannot be stored: " + stored.error().message));
  });
}

void KnownScripts::hear(const Broadcasts::Message& message) {
  if (message.topic == Broadcasts::Topic::forget_scripts) {
    by_hash_.clear();
    by_use_.clear();
    bytes_ = 0;
    ++flushes_;
  }
  if (message.topic == Broadcasts::Topic::keep_script && message.words.size() == 1) {
    keep(message.words[0]);
  }
}

void KnownScripts::keep(BytesView text) {
  Bytes hash = lua::sha1_hex(text);
  if (use(hash) != nullptr) return;
  const auto added = by_use_.insert(by_use_.end(), {.hash = std::move(hash), .text = Bytes(text)});
  by_hash_.emplace(added->hash, added);
  bytes_ += added->text.size();
  while (by_use_.size() > limits::redis_known_scripts ||
         bytes_ > limits::redis_known_script_bytes) {
    bytes_ -= by_use_.front().text.size();
    by_hash_.erase(by_use_.front().hash);
    by_use_.pop_front();
  }
}

const Bytes* KnownScripts::use(BytesView hash) {
  const auto found = by_hash_.find(lower_case(hash));
  if (found == by_hash_.end()) return nullptr;
  by_use_.splice(by_use_.end(), by_use_, found->second);
  return &found->second->text;
}

}  // namespace coterie::redis
