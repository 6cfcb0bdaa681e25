#include "cluster/registry/template.h"

#include <kainjow/mustache.hpp>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/try.h"
#include "cluster/model/registry_records.h"

namespace keelson::registry {
namespace {

namespace mustache = kainjow::mustache;
using Data = mustache::data;
using Part = mustache::component<std::string>;
using FieldNames = std::set<std::string>;

// A tag such as `service web` has a verb and an argument. A field has no argument.
std::pair<std::string, std::string> SplitTag(const std::string& name) {
  std::pair<std::string, std::string> words = absl::StrSplit(name, absl::MaxSplits(' ', 1));
  absl::StripAsciiWhitespace(&words.second);
  if (words.second.size() > 2 && words.second.front() == '"' && words.second.back() == '"')
    words.second = words.second.substr(1, words.second.size() - 2);
  return words;
}

absl::Status ErrorAt(const std::string& text, size_t position, absl::string_view message) {
  const auto line = 1 + absl::c_count(text.substr(0, position), '\n');
  return absl::InvalidArgumentError(absl::StrCat("line ", line, ": ", message));
}

absl::Status CheckField(const std::string& name, bool is_section, const FieldNames& fields) {
  const size_t dot = name.find('.');
  const std::string form =
      dot == 0 || dot == std::string::npos ? name : name.substr(0, dot) + ".NAME";
  if (!fields.contains(form)) {
    return absl::InvalidArgumentError(absl::StrCat(
        "the name is unknown here; use `key KEY`, `#has KEY`, `#keys PREFIX`, `#service NAME`",
        fields.empty() ? "" : ", or one of ", absl::StrJoin(fields, ", ")));
  }
  if (!is_section && FieldNames{"first", "last", "leader", "tags", "tag.NAME"}.contains(form))
    return absl::InvalidArgumentError("it must be a section, which begins with # or ^");
  return absl::OkStatus();
}

// Notes the tag's source in `result`, and adds the fields that its section offers.
absl::Status ReadTag(const mustache::mstch_tag<std::string>& tag, FieldNames& fields,
                     Template& result) {
  if (tag.type == mustache::tag_type::partial)
    return absl::InvalidArgumentError("a template cannot include another one");
  const auto [verb, argument] = SplitTag(tag.name);
  const bool loops = tag.type == mustache::tag_type::section_begin;
  if (argument.empty() || !FieldNames{"key", "has", "keys", "service"}.contains(verb)) {
    if (loops) fields.insert(".");
    return CheckField(tag.name, tag.is_section_begin(), fields);
  }
  if (tag.is_section_begin() == (verb == "key"))
    return absl::InvalidArgumentError(
        "`key` is a variable; `has`, `keys` and `service` are sections");
  if (verb == "service") {
    result.uses_registry = true;
    if (loops) {
      fields.insert({"address", "port", "published_address", "published_port", "id", "host", "tags",
                     "tag.NAME", "meta.NAME", "leader", "index", "first", "last"});
    }
    return Selector::Parse(argument).status();
  }
  if (verb == "keys" && loops) fields.insert({"name", "key", "value", "index", "first", "last"});
  const auto range =
      verb == "keys" ? client::KeyRange::Prefix(argument) : client::KeyRange::Key(argument);
  if (!absl::c_linear_search(result.ranges, range)) result.ranges.push_back(range);
  return absl::OkStatus();
}

absl::Status ReadParts(const Part& parent, const FieldNames& outer, int depth, Template& result) {
  using Type = mustache::tag_type;
  if (depth > 16) return ErrorAt(result.text, parent.position, "sections nest at most 15 deep");
  for (const Part& part : parent.children) {
    if (part.is_text() || part.tag.type == Type::comment || part.tag.type == Type::set_delimiter)
      continue;
    FieldNames fields = outer;
    if (const absl::Status read = ReadTag(part.tag, fields, result); !read.ok())
      return ErrorAt(result.text, part.position,
                     absl::StrCat("{{", part.tag.name, "}}: ", read.message()));
    KEELSON_TRY(ReadParts(part, fields, depth + 1, result));
  }
  return absl::OkStatus();
}

Data DataOf(const Instance& instance) {
  Data data, tags(Data::type::list);
  for (const auto& [prefix, at] :
       {std::pair("", instance.address), {"published_", instance.outside()}}) {
    data.set(absl::StrCat(prefix, "address"), at.ip);
    if (at.port) data.set(absl::StrCat(prefix, "port"), absl::StrCat(*at.port));
  }
  for (const std::string& tag : instance.tags) {
    tags.push_back(tag);
    data.set("tag." + tag, true);
  }
  for (const auto& [name, value] : instance.meta) data.set("meta." + name, value);
  data.set("id", instance.id);
  data.set("host", instance.host ? Data(*instance.host) : Data(false));
  data.set("leader", instance.leader);
  data.set("tags", tags);
  return data;
}

Data NumberedList(std::vector<Data> items) {
  Data list(Data::type::list);
  for (size_t index = 0; index < items.size(); ++index) {
    items[index].set("index", absl::StrCat(index + 1));
    items[index].set("first", index == 0);
    items[index].set("last", index + 1 == items.size());
    list.push_back(items[index]);
  }
  return list;
}

// Resolves the names of one rendering. After an error every name is false, which ends it quickly.
class Sources final : public mustache::basic_context<std::string> {
 public:
  Sources(const Values& values, const Catalog& catalog) : values_(values), catalog_(catalog) {}

  void push(const Data* data) override {
    stack_.push_back(data);
    if (++sections_ > 1'000'000) Fail("the template repeats its sections over a million times");
  }
  void pop() override { stack_.pop_back(); }
  const Data* get_partial(const std::string& /*name*/) const override { return nullptr; }

  const Data* get(const std::string& name) const override {
    last_name_ = name;
    const Data* const found = status_.ok() ? Find(name) : &false_;
    if (found->is_string()) Count(found->string_value().size());
    return found;
  }

  // Stands in for the escaping of HTML.
  std::string OneLine(const std::string& value) const {
    if (value.find_first_of("\r\n") != std::string::npos)
      Fail(absl::StrCat("{{", last_name_, "}} has a line break; write {{{", last_name_,
                        "}}} to allow that"));
    return value;
  }

  // Receives the output.
  void operator<<(const std::string& part) {
    Count(part.size());
    if (status_.ok()) output_ += part;
  }

  absl::StatusOr<std::string> TakeResult() {
    KEELSON_TRY(status_);
    return std::move(output_);
  }

 private:
  void Fail(const std::string& message) const {
    status_.Update(absl::FailedPreconditionError(message));
  }

  // A value counts when it is read, and again in the output.
  void Count(size_t bytes) const {
    bytes_ += bytes;
    if (bytes_ > (size_t{16} << 20)) Fail("the result is larger than 8 MiB");
  }

  const Data* Find(const std::string& name) const {
    if (name == ".") return stack_.empty() ? &false_ : stack_.back();
    if (const auto [verb, argument] = SplitTag(name); !argument.empty()) {
      if (!known_.contains(name)) known_.emplace(name, Read(verb, argument));
      return &known_.at(name);
    }
    for (auto item = stack_.rbegin(); item != stack_.rend(); ++item) {
      if (const Data* const field = (*item)->get(name)) return field;
    }
    if (name == "port" || name == "published_port") {
      const Data* const id = get("id");
      Fail(absl::StrCat(id->is_string() ? "the instance " + id->string_value() : "an instance",
                        " has no port; give its service `expose` or `x-service.port`"));
    }
    return &false_;
  }

  Data Read(const std::string& verb, const std::string& argument) const {
    if (verb == "has") return values_.contains(argument);
    if (verb == "key" && values_.contains(argument)) return values_.at(argument);
    if (verb == "key") Fail("the key " + argument + " does not exist");
    std::vector<Data> items;
    if (verb == "service") {
      for (const Instance& one : HealthyInstances(catalog_, *Selector::Parse(argument)))
        items.push_back(DataOf(one));
    }
    for (auto at = values_.lower_bound(argument);
         verb == "keys" && at != values_.end() && at->first.starts_with(argument); ++at) {
      items.emplace_back(mustache::object{
          {"key", at->first}, {"name", at->first.substr(argument.size())}, {"value", at->second}});
    }
    return NumberedList(std::move(items));
  }

  const Values& values_;
  const Catalog& catalog_;
  const Data false_ = Data(false);
  std::vector<const Data*> stack_;
  int64_t sections_ = 0;
  std::string output_;
  // The library declares its lookups as const.
  mutable std::map<std::string, Data> known_;
  mutable std::string last_name_;
  mutable size_t bytes_ = 0;
  mutable absl::Status status_;
};

}  // namespace

absl::StatusOr<Template> Template::Parse(std::string text) {
  if (text.size() > kMaxBytes) return absl::InvalidArgumentError("a template has at most 64 KiB");
  Template result{std::move(text)};
  mustache::context<std::string> none;
  mustache::context_internal<std::string> context(none);
  Part root;
  std::string error;
  const mustache::parser<std::string> parser(result.text, context, root, error);
  if (!error.empty()) {
    // The library ends each message with " at OFFSET".
    size_t offset = 0;
    if (absl::SimpleAtoi(error.substr(error.rfind(' ') + 1), &offset))
      error.erase(error.rfind(" at "));
    return ErrorAt(result.text, offset,
                   error + "; a section such as {{#service web}} ends with {{/service web}}");
  }
  KEELSON_TRY(ReadParts(root, {}, 0, result));
  return result;
}

absl::StatusOr<std::string> Template::Render(const Values& values, const Catalog& catalog) const {
  Sources sources(values, catalog);
  mustache::mustache parsed(text);
  parsed.set_custom_escape([&sources](const std::string& value) { return sources.OneLine(value); });
  return parsed.render(sources, sources).TakeResult();
}

absl::Status Template::CheckForApplication() const {
  const std::string_view root = cluster_keys::kRoot;
  for (const client::KeyRange& range : ranges) {
    const std::string& key = range.begin();
    const bool overlaps =
        key.starts_with(root) || (!range.is_single_key() && root.starts_with(key));
    if (!overlaps || key.starts_with(model::kTemplateKeys)) continue;
    return absl::InvalidArgumentError(
        absl::StrCat("it reads ", key,
                     ", but of the keys below /keelson/ an application may read only those below ",
                     model::kTemplateKeys));
  }
  return absl::OkStatus();
}

}  // namespace keelson::registry
