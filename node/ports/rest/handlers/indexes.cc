// The definitions of a bucket's indexes, and the pages of their queries.

#include <string>
#include <string_view>
#include <utility>

#include "base/limits.h"
#include "base/wire/empty_ranges.h"
#include "base/wire/stretched.h"
#include "node/ports/rest/exchange.h"
#include "node/ports/rest/formats/json.h"
#include "node/ports/rest/formats/queries.h"
#include "node/service/session_step.h"
#include "ring/indexes/definitions.h"

namespace coterie::rest {
namespace {

std::string_view terms_word(TermForm form) {
  if (form == TermForm::hashed) return "hashed";
  return form == TermForm::shown ? "shown" : "plain";
}

/// Adds a warning if the whole query has found nothing, and the cause seems to be a mistake.
void explain_no_match(Exchange& exchange, const QueryValues& values, const wire::FindReply& page) {
  const Parameters& asked = exchange.parameters();
  if (!page.entries.empty() || page.count > 0 || !page.cursor.empty() || !asked.cursor.empty())
    return;
  const auto definition = find_index(exchange.bucket(), asked.index);
  if (!definition) return;
  exchange.warn(
      wire::why_no_match(find_of(exchange.bucket().id, values, asked), [&](std::size_t field) {
        return field < (*definition)->fields.size()
                   ? exchange.context().sample_field(**definition, field)
                   : wire::FieldSample{};
      }));
}

}  // namespace

void list_indexes(Exchange& exchange) {
  if (!exchange.guard().sees(exchange.bucket()) && !exchange.may(accounts::Role::read, {})) return;
  Bytes body;
  JsonWriter json(body);
  json.open('{').key("indexes").open('[');
  for (const Index& each : exchange.bucket().indexes) {
    json.open('{').key("name").text(each.name).key("fields").open('[');
    for (const std::string& field : each.fields) json.text(field);
    json.close(']').key("terms").text(terms_word(each.form));
    if (!each.types.empty()) {
      json.key("types").open('[');
      for (const FieldType type : each.types)
        json.text(field_type_names.at(std::to_underlying(type)));
      json.close(']');
    }
    if (!each.same_element.empty()) json.key("same_element").text(each.same_element);
    json.close('}');
  }
  json.close(']').close('}');
  exchange.respond(std::move(body));
}

void run_query(Exchange& exchange) {
  const Parameters& asked = exchange.parameters();
  // A cursor may hold the term of any record, also if the query names a partition key.
  if (!exchange.may(accounts::Role::read, {})) return;
  if (!asked.key.empty() && !exchange.accepts(check_key(asked.key, {}))) return;
  const auto values = exchange.request().method == "POST"
                          ? values_in_body(exchange.body())
                          : values_in_url(exchange.request().query, asked);
  if (!exchange.accepts(values)) return;
  const service::SessionStep step(exchange.session(),
                                  session::Scope::of_range(exchange.bucket().id, asked.key));
  wire::Find find = find_of(exchange.bucket().id, *values, asked);
  find.session = step.demand();
  exchange.context().finder.find(
      find, stretched(limits::request_deadline_default),
      exchange.lifeline().guard([&exchange, step,
                                 given = *values](const Result<wire::FindReply>& page) {
        if (!exchange.accepts(step.take(page))) return;
        explain_no_match(exchange, given, *page);
        exchange.respond(
            page_document(*page, exchange.parameters().shape, exchange.bucket().is_linearizable()),
            page->weak);
      }));
}

}  // namespace coterie::rest
