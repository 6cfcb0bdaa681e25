// Writes metrics in Prometheus' text format, version 0.0.4.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

namespace keelson {

// Returns name="value", with the value escaped. Join several labels with commas.
std::string MetricLabel(std::string_view name, std::string_view value);

// REQUIRES: the samples of one metric are added in a row, so that they share one TYPE line.
class MetricsPage {
 public:
  struct Bucket {
    double upper_bound = 0;
    uint64_t count = 0;  // of the values above the previous bound, up to this one
  };
  struct Distribution {
    std::vector<Bucket> buckets = {};  // in ascending order, without the bucket for infinity
    uint64_t count = 0;                // of all values
    double sum = 0;
  };

  template <typename Number>
  void Gauge(std::string_view name, Number value, std::string_view labels = "") {
    Declare(name, "gauge");
    Sample(name, labels, Format(value));
  }
  template <typename Number>
  void Counter(std::string_view name, Number value, std::string_view labels = "") {
    Declare(name, "counter");
    Sample(name, labels, Format(value));
  }
  void Histogram(std::string_view name, const Distribution& values, std::string_view labels = "");

  std::string Take() { return std::move(text_); }

 private:
  template <typename Number>
  static std::string Format(Number value) {
    if constexpr (std::is_floating_point_v<Number>) {
      return FormatReal(value);
    } else {
      return std::to_string(value);
    }
  }
  static std::string FormatReal(double value);
  void Declare(std::string_view name, std::string_view type);
  void Sample(std::string_view name, std::string_view labels, std::string_view value);

  std::string text_;
  std::string declared_;  // the metric of the last TYPE line
};

}  // namespace keelson
