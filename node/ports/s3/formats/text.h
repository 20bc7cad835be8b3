#pragma once

#include "node/ports/http/text.h"

namespace coterie::s3 {

using http::exact_iso_date;
using http::find_value;
using http::http_date;
using http::iso_date;
using http::Pairs;
using http::parse_date;
using http::parse_query;
using http::parse_strict_date;
using http::unquoted;
using http::value_in;

}  // namespace coterie::s3
