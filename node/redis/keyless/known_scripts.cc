#include "node/redis/keyless/known_scripts.h"

#include <cctype>
#include <utility>

#include "base/redis_limits.h"
#include "node/redis/commands/server.h"
#include "node/redis/commands/subcommands.h"
#include "node/redis/lua/script.h"

namespace coterie::redis {

KnownScripts::KnownScripts(std::shared_ptr<Broadcasts> broadcasts)
    : broadcasts_(std::move(broadcasts)) {
  broadcasts_->listen(
      [this](const Broadcasts::Message& message, Broadcasts::Counts&) { hear(message); });
}

bool KnownScripts::execute(const Command& command, Words words, Caller& /*caller*/, Done& done) {
  if (command.name != "script") return false;
  const auto chosen =
      choose_subcommand(command, words, {{"load", 3}, {"exists", -3}, {"flush", -2}, {"kill", 2}});
  chosen ? serve(*chosen, words, done) : done(chosen.error());
  return true;
}

Refusable<void> KnownScripts::rewrite(std::vector<BytesView>& words) {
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

void KnownScripts::serve(std::string_view subcommand, Words words, Done& done) {
  Reply reply(Version::resp2);  // the replies to SCRIPT are the same in RESP2 and RESP3
  if (subcommand == "load") {
    if (const auto error = lua::compile_error(words[2])) return done(error_reply(*error));
    reply.bulk(lua::sha1_hex(words[2]));
    return tell_all({Broadcasts::Topic::keep_script, {Bytes(words[2])}}, reply.take(), done);
  }
  if (subcommand == "exists") {
    reply.array(words.size() - 2);
    for (const BytesView hash : words.subspan(2)) reply.integer(use(hash) != nullptr ? 1 : 0);
  } else if (subcommand == "kill") {
    reply.error("NOTBUSY No scripts in execution right now.");
  } else if (is_valid_flush(words.subspan(1))) {
    return tell_all({Broadcasts::Topic::forget_scripts, {}}, Bytes(ok_reply), done);
  } else {
    reply.error("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
  }
  done(reply.take());
}

void KnownScripts::tell_all(Broadcasts::Message message, Bytes reply, Done& done) {
  auto then = [text = std::move(reply), answer = std::move(done)](const auto& counts) mutable {
    answer(counts ? text : error_reply(counts.error()));
  };
  broadcasts_->send(std::move(message), std::move(then));
}

void KnownScripts::hear(const Broadcasts::Message& message) {
  if (message.topic == Broadcasts::Topic::forget_scripts) {
    by_hash_.clear();
    by_use_.clear();
    bytes_ = 0;
  }
  if (message.topic != Broadcasts::Topic::keep_script || message.words.size() != 1) return;
  Bytes hash = lua::sha1_hex(message.words[0]);
  if (use(hash) != nullptr) return;
  const auto added =
      by_use_.insert(by_use_.end(), {.hash = std::move(hash), .text = message.words[0]});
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
  Bytes lowered(hash);
  for (char& each : lowered)
    each = static_cast<char>(std::tolower(static_cast<unsigned char>(each)));
  const auto found = by_hash_.find(lowered);
  if (found == by_hash_.end()) return nullptr;
  by_use_.splice(by_use_.end(), by_use_, found->second);
  return &found->second->text;
}

}  // namespace coterie::redis
