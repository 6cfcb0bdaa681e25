// Reads the files of d3e5289: README.md.
#pragma once

#include <string>
#include <utility>

#include "base/check.h"
#include "base/files.h"
#include "cluster/model/cluster_view.h"
#include "cluster/model/codec.h"
#include "gmock/gmock.h"

namespace keelson::released {

inline std::string KeptText(const std::string& name) {
  auto text = ReadFileContent("tests/released/d3e5289/" + name);
  KEELSON_CHECK(text.ok(), "the test runs in the root of the repository");
  return *std::move(text);
}

struct KeptRecords {
  explicit KeptRecords(const std::string& name) : texts(ParseJson(KeptText(name)).value()) {
    for (const auto& [key, value] : texts.members) {
      EXPECT_EQ(view.Apply(key, &value.text, view.revision() + 1), absl::OkStatus());
    }
  }

  // Unknown fields would survive an ordinary write, so only the known ones are written.
  template <typename T>
  void ExpectWhole(const std::string& key, const T& record) const {
    EXPECT_EQ(ToJson(model::Encode(record, model::Style::kKnownOnly)), texts.TextOf(key)) << key;
  }

  template <typename T>
  void ExpectWholeTable() const {
    EXPECT_FALSE(view.records().Of<T>().empty()) << T::kKeys;
    for (const auto& [name, record] : view.records().Of<T>()) {
      ExpectWhole(model::KeyFor<T>(name), record);
    }
  }

  JsonValue texts;
  model::ClusterView view;
};

}  // namespace keelson::released
