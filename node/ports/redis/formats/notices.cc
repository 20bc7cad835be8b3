#include "node/ports/redis/formats/notices.h"

#include <algorithm>
#include <utility>

namespace coterie::redis {
namespace {

// A notice is a pair of sized strings. Older nodes know only plain messages. So any other notice
// has a further pair in front: an empty string, and its details, which begin with this mark.
constexpr BytesView details_mark = "\xff\xfe\x01";

bool are_details(const Notice& pair) {
  return pair.subject.empty() && pair.text.starts_with(details_mark);
}

/// The letters that "A" stands for, in the order of Redis.
constexpr BytesView class_letters = "g$lshzxetd";

}  // namespace

void append_notice(Bytes& out, const Notice& notice) {
  ByteWriter writer(out);
  if (notice.kind != Notice::Kind::message || are_details(notice)) {
    Bytes details(details_mark);
    ByteWriter fields(details);
    fields.u8(std::to_underlying(notice.kind));
    fields.u8(static_cast<std::uint8_t>(notice.event_class));
    fields.varint(notice.at_ms);
    fields.varint(notice.expires_ms);
    if (const FieldTimes& times = notice.fields; times != FieldTimes{}) {
      for (const auto each : {times.revision, times.at_ms, times.first_ms, times.last_ms}) {
        fields.varint(each);
      }
      fields.u8(times.ends_key ? 1 : 0);
    }
    writer.sized("");
    writer.sized(details);
  }
  writer.sized(notice.subject);
  writer.sized(notice.text);
}

std::optional<Notice> read_notice(ByteReader& reader) {
  Notice out{.subject = reader.sized(), .text = reader.sized()};
  if (are_details(out)) {
    ByteReader fields(out.text.substr(details_mark.size()));
    out = {.kind = Notice::Kind{fields.u8()},
           .subject = reader.sized(),
           .text = reader.sized(),
           .event_class = static_cast<EventClass>(fields.u8()),
           .at_ms = fields.varint(),
           .expires_ms = fields.varint()};
    if (fields.left() > 0) {
      out.fields = {fields.varint(), fields.varint(), fields.varint(), fields.varint(),
                    fields.u8() != 0};
    }
    if (!fields.ok()) return std::nullopt;
  }
  return reader.ok() ? std::optional(out) : std::nullopt;
}

std::optional<Bytes> normal_event_setting(BytesView letters) {
  if (letters.find_first_not_of(Bytes(class_letters) + "AKE") != BytesView::npos) {
    return std::nullopt;
  }
  Bytes out;
  for (const char letter : class_letters) {
    if (letters.contains(letter)) out += letter;
  }
  if (letters.contains('A') || out == class_letters) out = "A";
  if (letters.contains('K')) out += 'K';
  if (letters.contains('E')) out += 'E';
  return out;
}

bool announces(BytesView setting, EventClass event_class) {
  const char letter = std::to_underlying(event_class);
  return announces_any(setting) && class_letters.contains(letter) &&
         (setting.contains('A') || setting.contains(letter));
}

bool announces_any(BytesView setting) {
  return setting.find_first_of("KE") != BytesView::npos &&
         setting.find_first_not_of("KE") != BytesView::npos;
}

}  // namespace coterie::redis
