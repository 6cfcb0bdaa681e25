#include "cluster/backup/order_runner.h"

#include <utility>

#include "absl/strings/escaping.h"
#include "cluster/model/codec.h"

namespace keelson::backup {

using model::BackupOrder;
using model::BackupReport;

std::string WithPad(std::string text, const std::string& pad) {
  std::string key;
  absl::Base64Unescape(pad, &key);
  if (text.size() > key.size()) text.erase(0, text.size() - key.size());
  for (size_t i = 0; i < text.size(); ++i) text[i] = static_cast<char>(text[i] ^ key[i]);
  return text;
}

void OrderRunner::Reconcile(const model::ClusterView& view) {
  for (auto next = entries_.begin(); next != entries_.end();) {
    const auto at = next++;
    Entry& entry = at->second;
    const auto* const order = view.records().Find<BackupOrder>(at->first);
    const bool is_wanted =
        order != nullptr && order->run == entry.report.run && order->step == entry.report.step;
    if (entry.step != nullptr) {
      if (!is_wanted) entry.step->cancelled = true;
      entry.report.bytes = entry.step->bytes;
      Publish(at->first);
    } else if (!is_wanted) {
      entries_.erase(at);
    }
  }
  for (const auto& [name, order] : view.records().Of<BackupOrder>()) {
    if (name.scope == host_ && !entries_.contains(name)) Begin(view, name, order);
  }
  for (const auto& [name, report] : view.records().Of<BackupReport>()) {
    if (name.scope == host_ && !entries_.contains(name))
      publisher_.Set(model::KeyFor<BackupReport>(name), std::nullopt);
  }
  std::set<int64_t> runs;
  for (const auto& [name, entry] : entries_) runs.insert(entry.report.run);
  if (std::exchange(kept_runs_, runs) != runs) work_.KeepOnly(runs);
}

void OrderRunner::Begin(const model::ClusterView& view, const model::RecordName& name,
                        const BackupOrder& order) {
  Entry& entry = entries_[name];
  const auto* const earlier = view.records().Find<BackupReport>(name);
  if (earlier != nullptr && earlier->run == order.run && earlier->step == order.step) {
    entry.report = *earlier;
    if (!std::exchange(entry.report.finished, true))
      entry.report.error = "the agent was restarted meanwhile";
  } else {
    entry.report = {.run = order.run, .step = order.step};
    entry.step = std::shared_ptr<Step>(new Step{order});
    scope_.Spawn(Execute(name));
  }
  Publish(name);
}

agent::Background OrderRunner::Execute(model::RecordName name) {
  Entry& entry = entries_.at(name);
  KEELSON_AWAIT_RESULT(done, work_.Execute(entry.step));
  while (ShortageOf(done.status()) && entry.step->may_get_room && !entry.step->cancelled) {
    entry.step->may_get_room = false;
    if (trash_ != nullptr) {
      KEELSON_AWAIT_RESULT(has_room, trash_->MakeRoomFor(done.status()));
      entry.step->may_get_room = has_room.value_or(false);
    }
    if (!entry.step->may_get_room && entry.step->order.kind != BackupOrder::Kind::kSave) break;
    KEELSON_AWAIT_RESULT(repeated, work_.Execute(entry.step));
    done = repeated;
  }
  const std::shared_ptr<Step> step = std::exchange(entry.step, nullptr);
  entry.report.finished = true;
  entry.report.paused = step->paused;
  entry.report.loss = step->loss;
  entry.report.paths = step->paths;
  if (!done.ok()) {
    entry.report.error = std::string(done.status().message());
    entry.report.output = absl::Base64Escape(WithPad(step->output, step->order.pad));
  }
  Publish(name);
}

void OrderRunner::Publish(const model::RecordName& name) {
  publisher_.Set(model::KeyFor<BackupReport>(name), model::EncodeText(entries_.at(name).report));
}

}  // namespace keelson::backup
