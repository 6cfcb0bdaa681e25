#include "base/metrics_text.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"
#include "base/view.h"

namespace keelson {

std::string MetricLabel(std::string_view name, std::string_view value) {
  const std::string escaped =
      absl::StrReplaceAll(ToAbsl(value), {{"\\", "\\\\"}, {"\"", "\\\""}, {"\n", "\\n"}});
  return absl::StrCat(ToAbsl(name), "=\"", escaped, "\"");
}

void MetricsPage::Histogram(std::string_view name, const Distribution& values,
                            std::string_view labels) {
  Declare(name, "histogram");
  const std::string bucket_name = absl::StrCat(ToAbsl(name), "_bucket");
  const std::string others = labels.empty() ? "" : absl::StrCat(ToAbsl(labels), ",");
  uint64_t cumulative = 0;
  for (const Bucket& bucket : values.buckets) {
    cumulative += bucket.count;
    Sample(bucket_name, absl::StrCat(others, "le=\"", bucket.upper_bound, "\""),
           Format(cumulative));
  }
  Sample(bucket_name, absl::StrCat(others, "le=\"+Inf\""), Format(values.count));
  Sample(absl::StrCat(ToAbsl(name), "_sum"), labels, Format(values.sum));
  Sample(absl::StrCat(ToAbsl(name), "_count"), labels, Format(values.count));
}

std::string MetricsPage::FormatReal(double value) { return absl::StrFormat("%.15g", value); }

void MetricsPage::Declare(std::string_view name, std::string_view type) {
  if (name == declared_) return;
  absl::StrAppend(&text_, "# TYPE ", ToAbsl(name), " ", ToAbsl(type), "\n");
  declared_ = name;
}

void MetricsPage::Sample(std::string_view name, std::string_view labels, std::string_view value) {
  text_ += name;
  if (!labels.empty()) absl::StrAppend(&text_, "{", ToAbsl(labels), "}");
  absl::StrAppend(&text_, " ", ToAbsl(value), "\n");
}

}  // namespace keelson
