#pragma once

#include "node/ports/s3/server/exchange.h"

/// The handlers in the table of operations.cc.
namespace coterie::s3 {

// bucket_handlers.cc
void list_buckets(Exchange& exchange);
void create_bucket(Exchange& exchange);
void head_bucket(Exchange& exchange);
void delete_bucket(Exchange& exchange);
void get_location(Exchange& exchange);
void get_setting(Exchange& exchange, Setting setting);
void put_setting(Exchange& exchange, Setting setting);
void delete_setting(Exchange& exchange, Setting setting);
void get_encryption(Exchange& exchange);
void put_encryption(Exchange& exchange);
void preflight(Exchange& exchange);

// rights_handlers.cc
void get_bucket_acl(Exchange& exchange);
void put_bucket_acl(Exchange& exchange);
void get_policy(Exchange& exchange);
void put_policy(Exchange& exchange);
void delete_policy(Exchange& exchange);
void get_policy_status(Exchange& exchange);
void get_access_block(Exchange& exchange);
void put_access_block(Exchange& exchange);
void delete_access_block(Exchange& exchange);

// lock_handlers.cc: versions and the object lock
void get_versioning(Exchange& exchange);
void put_versioning(Exchange& exchange);
void get_locking(Exchange& exchange);
void put_locking(Exchange& exchange);
void get_retention(Exchange& exchange);
void put_retention(Exchange& exchange);
void get_legal_hold(Exchange& exchange);
void put_legal_hold(Exchange& exchange);

// listing_handlers.cc
void list_objects(Exchange& exchange);
void list_objects_2(Exchange& exchange);
void list_versions(Exchange& exchange);
void list_multiparts(Exchange& exchange);
void list_parts(Exchange& exchange);

// read_handlers.cc
void get_object(Exchange& exchange);
void get_attributes(Exchange& exchange);
void get_tags(Exchange& exchange);
void get_object_acl(Exchange& exchange);

// upload_handlers.cc
void put_object(Exchange& exchange);
void post_object(Exchange& exchange);
void copy_object(Exchange& exchange);
void put_part(Exchange& exchange);
void copy_part(Exchange& exchange);

// change_handlers.cc
/// Makes the call for the object and the version that the request names.
void amend(Exchange& exchange, Amend call, int status);
void delete_object(Exchange& exchange);
void delete_objects(Exchange& exchange);
void put_tags(Exchange& exchange);
void delete_tags(Exchange& exchange);
void put_object_acl(Exchange& exchange);
void begin_multipart(Exchange& exchange);
void complete_multipart(Exchange& exchange);
void abort_multipart(Exchange& exchange);

}  // namespace coterie::s3
