// Blocking reads and writes of the records that have a table (cluster/model/record_tables.h).
#pragma once

#include <optional>
#include <string>

#include "client/keelson/kv.h"
#include "cluster/model/codec.h"
#include "cluster/model/record_tables.h"

namespace keelson::targets {

template <typename T>
absl::StatusOr<std::optional<T>> GetRecord(const client::Kv& kv, const model::RecordName& name) {
  const auto got = kv.Get(client::KeyRange::Key(model::KeyFor<T>(name)));
  if (!got.ok()) return got.status();
  if (got->kvs.empty()) return std::optional<T>();
  auto record = model::DecodeText<T>(got->kvs[0].value);
  if (record.ok()) return std::optional<T>(*std::move(record));
  return absl::DataLossError(got->kvs[0].key + ": " + std::string(record.status().message()));
}

template <typename T>
absl::Status PutRecord(const client::Kv& kv, const model::RecordName& name, const T& record,
                       const client::PutOptions& options = {}) {
  return kv.Put(model::KeyFor<T>(name), model::EncodeText(record), options).status();
}

}  // namespace keelson::targets
