#include "client/results.h"

#include <string>

namespace coterie::client {

Result<Bytes> one_value(std::span<const Sibling> siblings) {
  if (siblings.size() == 1 && siblings.front().is_collection()) {
    return fail(ErrorCode::wrong_type,
                "the key holds a " + std::string(merging::name_of(siblings.front().type)) +
                    "; read it with members_of(), fields_of() or decode_value()");
  }
  if (siblings.size() == 1) return siblings.front().value;
  if (siblings.empty()) return fail(ErrorCode::not_found, "the key has no value");
  return fail(ErrorCode::too_many_siblings,
              "the key has " + std::to_string(siblings.size()) +
                  " concurrent values; read it with a resolver that merges them");
}

}  // namespace coterie::client
