#include "cluster/compose/environment.h"

#include "absl/strings/str_cat.h"
#include "cluster/compose/dotenv.h"
#include "cluster/compose/paths.h"
#include "cluster/compose/short_forms.h"
#include "cluster/compose/text.h"

namespace keelson::compose {
namespace {

class ServiceFiles {
 public:
  ServiceFiles(const Sources& sources, const std::string& current, Files& files, Findings* findings)
      : sources_(sources), current_(current), files_(files), findings_(findings) {}

  void Environment(Node* service) {
    const Node* const list = service->Find("env_file");
    if (list == nullptr) return;
    kind_ = "env file";
    const Node entries = *list;
    service->Remove("env_file");
    const Node* const written = service->Find("environment");
    Variables own;
    for (const auto& [name, value] : written != nullptr ? written->members : none_) {
      if (value.is_text()) own[name] = value.text;
    }
    Variables all = own;
    Lookup lookup{.find = [&](const std::string& name) -> const std::string* {
      const auto found = sources_.variables.find(name);
      if (found != sources_.variables.end()) return &found->second;
      const auto beside = own.find(name);
      return beside == own.end() ? nullptr : &beside->second;
    }};
    for (const Node& entry : entries.items) {
      const Node* const required = entry.Find("required");
      const bool must = required == nullptr || required->text != "false";
      Read(entry, entry.TextOf("path"), entry.TextOf("format"), must, &lookup, &all);
    }
    Add(entries, all, "environment", service);
  }

  void Labels(Node* service) {
    const Node* const list = service->Find("label_file");
    if (list == nullptr) return;
    kind_ = "label file";
    const Node paths = *list;
    service->Remove("label_file");
    Variables all;
    Lookup lookup{.find = [](const std::string& /*name*/) { return nullptr; }};
    for (const Node& path : paths.items) Read(path, path.text, "", true, &lookup, &all);
    Add(paths, all, "labels", service);
  }

 private:
  void Read(const Node& where, const std::string& written, const std::string& format, bool must,
            Lookup* lookup, Variables* variables) {
    const std::string path = PathFrom(sources_.directory, written);
    const std::string name = Shown(current_, path);
    const auto text = ReadText(files_, path);
    if (!must && absl::IsNotFound(text.status())) return;
    if (absl::IsNotFound(text.status()))
      return findings_->Wrong(where, absl::StrCat(kind_, " ", path, " not found"));
    if (!text.ok()) {
      return findings_->Wrong(where, absl::StrCat(name, ": ", text.status().message()));
    }
    lookup->missing = [&](const std::string& variable) {
      findings_->Remark(absl::StrCat(name, ": the variable ", variable, " is not set"));
    };
    const bool raw = format == "raw";
    if (!raw && !format.empty()) {
      return findings_->Wrong(
          where, absl::StrCat("there is no format \"", format, "\"; omit it, or use raw"));
    }
    const auto status = raw ? ReadRawVariables(*text, *lookup, variables)
                            : ReadVariables(*text, *lookup, variables);
    if (!status.ok()) findings_->Wrong(name, status);
  }

  // What the compose file says itself goes before.
  static void Add(const Node& where, const Variables& variables, const char* name, Node* service) {
    if (service->Find(name) == nullptr) service->Set(name, MapNode(where));
    Node* const map = service->Find(name);
    for (const auto& [variable, value] : variables) {
      if (map->Find(variable) == nullptr) map->Set(variable, TextNode(where, value));
    }
  }

  const Sources& sources_;
  const std::string& current_;
  Files& files_;
  Findings* const findings_;
  const char* kind_ = "";  // Of the files that are being read.
  const Node::Members none_ = {};
};

}  // namespace

void ReadServiceFiles(const Sources& sources, const std::string& current_directory, Files& files,
                      Findings* findings, Node* service) {
  ServiceFiles reader(sources, current_directory, files, findings);
  reader.Environment(service);
  reader.Labels(service);
}

}  // namespace keelson::compose
