// Several compose files as one model, with all that they include and extend.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cluster/compose/files.h"
#include "cluster/compose/findings.h"
#include "cluster/compose/shape.h"
#include "cluster/compose/template.h"

namespace keelson::compose {

// What a group of files is read by: a project has one, and each of those that it includes.
struct Scope {
  std::string directory = {};  // where relative paths begin
  Variables variables = {};
};

class ModelReader {
 public:
  // `project` is the directory at which paths in the model begin, `current` the one in which file
  // names are short for people. What is wrong goes to `findings`.
  ModelReader(std::string project, std::string current, Files& files, Findings* findings,
              Expressions expressions);

  // The last `name` that the files have, as it is written; "" for none.
  std::string NameIn(const std::vector<std::string>& paths);
  // The model in its canonical form; later files have changed earlier ones.
  Node Read(const std::vector<std::string>& paths, const Scope& scope);

  const Tally& tally() const { return tally_; }
  // The paths of all files that were read.
  std::vector<std::string> paths() const;
  // What configs and secrets take from variables, by "secrets.NAME".
  const Variables& contents() const { return contents_; }

 private:
  // The documents of a file as they were written. Each file is read once.
  const std::vector<Node>& DocumentsOf(const std::string& path);
  // One of them for a scope, in its canonical form.
  Node ShapedFor(const Scope& scope, const std::string& directory, const Node& document);
  void PutVariablesIn(Lookup* lookup, Node* node);
  Node ServicesOf(const std::string& path, const Scope& scope);
  void Include(const Scope& scope, Node* document);
  void IncludeOne(const Scope& scope, const Node& entry, Node* document);
  void Import(const Node& entry, const Node& model, Node* document);
  void TakeFromVariables(const Variables& variables, Node* model);

  const std::string project_;
  const std::string current_;
  Files& files_;
  Findings* const findings_;
  const Expressions expressions_;
  std::map<std::string, std::vector<Node>> documents_;
  std::vector<std::string> including_;  // the files on the way to the one that is read now
  Tally tally_;
  Variables contents_;
  size_t nodes_ = 0;                // that were read, copies included
  size_t room_ = size_t{64} << 20;  // that variables may still take
};

}  // namespace keelson::compose
