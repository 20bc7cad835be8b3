#include "node/ports/http/message.h"

#include <llhttp.h>

#include <algorithm>
#include <utility>

#include "node/ports/http/limits.h"

namespace coterie::http {
namespace {

std::unexpected<BadInput> bad_input(BadInput::Kind kind, std::string message = {}) {
  return std::unexpected(BadInput{kind, std::move(message)});
}

Pairs joined_by_name(Pairs headers) {
  std::ranges::stable_sort(headers, {}, &Pairs::value_type::first);
  Pairs out;
  out.reserve(headers.size());
  for (auto& [name, value] : headers) {
    if (out.empty() || out.back().first != name) {
      out.emplace_back(std::move(name), trimmed(value));
    } else {
      out.back().second.append(",").append(trimmed(value));
    }
  }
  return out;
}

}  // namespace

struct Reader::State {
  enum class Phase : std::uint8_t { between, head, body };

  llhttp_t parser{};
  Phase phase = Phase::between;
  Event event = Event::nothing;
  std::size_t framing_bytes = 0;  // bytes since the last event or the last byte of a body
  std::string target;
  std::string name;
  Request request;
  Bytes* body = nullptr;

  static State& of(llhttp_t* parser) { return *static_cast<State*>(parser->data); }
  static llhttp_settings_t make_settings();
  int pause(Event reached, Phase next) {
    event = reached;
    phase = next;
    return HPE_PAUSED;
  }
  [[nodiscard]] std::expected<Event, BadInput> finish_head();
};

llhttp_settings_t Reader::State::make_settings() {
  llhttp_settings_t out{};
  out.on_message_begin = [](llhttp_t* p) {
    of(p).phase = Phase::head;
    of(p).request.headers.reserve(8);
    return 0;
  };
  out.on_url = [](llhttp_t* p, const char* at, std::size_t size) {
    of(p).target.append(at, size);
    return 0;
  };
  // Headers that follow a chunked body are dropped.
  out.on_header_field = [](llhttp_t* p, const char* at, std::size_t size) {
    if (of(p).phase == Phase::head) of(p).name.append(at, size);
    return 0;
  };
  out.on_header_field_complete = [](llhttp_t* p) {
    if (of(p).phase == Phase::head) of(p).request.headers.emplace_back(lower_case(of(p).name), "");
    of(p).name.clear();
    return 0;
  };
  out.on_header_value = [](llhttp_t* p, const char* at, std::size_t size) {
    Pairs& headers = of(p).request.headers;
    if (of(p).phase == Phase::head && !headers.empty()) headers.back().second.append(at, size);
    return 0;
  };
  out.on_headers_complete = [](llhttp_t* p) { return of(p).pause(Event::head, Phase::body); };
  out.on_body = [](llhttp_t* p, const char* at, std::size_t size) {
    of(p).body->append(at, size);
    return 0;
  };
  out.on_message_complete = [](llhttp_t* p) { return of(p).pause(Event::end, Phase::between); };
  return out;
}

std::expected<Reader::Event, BadInput> Reader::State::finish_head() {
  // The port stays with HTTP/1.1 if a client offers another protocol. Otherwise llhttp would stop.
  parser.upgrade = 0;
  request.method = llhttp_method_name(static_cast<llhttp_method_t>(parser.method));
  request.headers = joined_by_name(std::move(request.headers));
  request.is_chunked = (parser.flags & F_CHUNKED) != 0;
  request.is_http_1_1 = parser.http_minor == 1;
  request.keeps_alive = llhttp_should_keep_alive(&parser) != 0 && request.is_http_1_1;
  if ((parser.flags & F_CONTENT_LENGTH) != 0) request.body_bytes = parser.content_length;
  if (request.has_header("transfer-encoding") &&
      (!request.is_chunked || lower_case(request.header("transfer-encoding")) != "chunked")) {
    return bad_input(BadInput::Kind::unknown_encoding, "the only transfer encoding is `chunked`");
  }
  auto [path, parameters] = cut_at(target, '?');
  // A client that takes the node for a proxy sends the whole URL.
  if (path.starts_with("http://") || path.starts_with("https://")) {
    const std::size_t slash = path.find('/', path.find("//") + 2);
    path = slash == std::string_view::npos ? "/" : path.substr(slash);
  }
  auto query = parse_query(parameters);
  if (!query || !path.starts_with('/')) return bad_input(BadInput::Kind::bad_url);
  request.raw_path = path;
  request.query = *std::move(query);
  target.clear();
  return Event::head;
}

Reader::Reader() : state_(std::make_unique<State>()) {
  static const llhttp_settings_t settings = State::make_settings();
  llhttp_init(&state_->parser, HTTP_REQUEST, &settings);
  state_->parser.data = state_.get();
}

Reader::~Reader() = default;

std::expected<Reader::Event, BadInput> Reader::read(BytesView& input, Bytes& body) {
  State& state = *state_;
  state.body = &body;
  const std::size_t body_before = body.size();
  const char* begin = input.empty() ? "" : input.data();
  const llhttp_errno_t error = llhttp_execute(&state.parser, begin, input.size());
  if (error != HPE_OK && error != HPE_PAUSED) {
    return bad_input(BadInput::Kind::malformed,
                     std::string("this port speaks HTTP/1.1, and the request is "
                                 "malformed: ") +
                         llhttp_get_error_reason(&state.parser));
  }
  const std::size_t used =
      error == HPE_OK ? input.size()
                      : static_cast<std::size_t>(llhttp_get_error_pos(&state.parser) - begin);
  llhttp_resume(&state.parser);
  input.remove_prefix(used);
  state.framing_bytes = body.size() == body_before ? state.framing_bytes + used : 0;
  if (state.framing_bytes > limits::http_head_bytes)
    return bad_input(BadInput::Kind::head_too_large);
  const Event event = std::exchange(state.event, Event::nothing);
  if (event != Event::nothing) state.framing_bytes = 0;
  return event == Event::head ? state.finish_head() : event;
}

Request Reader::take_request() {
  return std::exchange(state_->request, {});
}

bool Reader::is_in_head() const {
  return state_->phase == State::Phase::head;
}

void append_headers(Bytes& out, const Pairs& headers) {
  for (const auto& [name, value] : headers) {
    out.append(name).append(": ");
    for (const char c : value) out += static_cast<unsigned char>(c) < ' ' || c == 127 ? ' ' : c;
    out += "\r\n";
  }
}

bool is_token(std::string_view name) {
  const auto fits = [](char c) {
    return c > ' ' && c < 127 && !std::string_view("\"(),/:;<=>?@[\\]{}").contains(c);
  };
  return !name.empty() && std::ranges::all_of(name, fits);
}

Bytes status_line(int status) {
  static constexpr std::pair<int, std::string_view> reasons[] = {
      {100, "Continue"},
      {200, "OK"},
      {201, "Created"},
      {204, "No Content"},
      {206, "Partial Content"},
      {300, "Multiple Choices"},
      {303, "See Other"},
      {304, "Not Modified"},
      {400, "Bad Request"},
      {401, "Unauthorized"},
      {403, "Forbidden"},
      {404, "Not Found"},
      {405, "Method Not Allowed"},
      {408, "Request Timeout"},
      {409, "Conflict"},
      {411, "Length Required"},
      {412, "Precondition Failed"},
      {413, "Content Too Large"},
      {416, "Range Not Satisfiable"},
      {429, "Too Many Requests"},
      {431, "Request Header Fields Too Large"},
      {500, "Internal Server Error"},
      {501, "Not Implemented"},
      {503, "Service Unavailable"},
      {504, "Gateway Timeout"},
      {507, "Insufficient Storage"}};
  Bytes out = "HTTP/1.1 " + std::to_string(status) + ' ';
  for (const auto& [code, reason] : reasons) {
    if (code == status) out += reason;
  }
  return out += "\r\n";
}

Bytes last_words(Response response) {
  response.headers.emplace_back("Content-Length", std::to_string(response.body.size()));
  response.headers.emplace_back("Connection", "close");
  Bytes out = status_line(response.status);
  append_headers(out, response.headers);
  return out.append("\r\n").append(response.body);
}

}  // namespace coterie::http
