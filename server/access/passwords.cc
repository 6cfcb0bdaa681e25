#include "server/access/passwords.h"

#include <crypt.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <optional>
#include <utility>

#include "base/check.h"
#include "base/wipe.h"
#include "server/access/auth_errors.h"
#include "server/access/backoff.h"

namespace keelson::server {
namespace {

constexpr size_t kMostBytes = 72;  // bcrypt looks at no more
constexpr size_t kHashBytes = 60;

// A hundred jobs take five seconds: clients give up by then.
constexpr size_t kMostOfOneAddress = 100;
constexpr size_t kMostWaiting = 1000;

absl::Status TooMany() { return absl::ResourceExhaustedError("etcdserver: too many requests"); }

// A text on the heap: moving it leaves no copy behind.
class Secret {
 public:
  explicit Secret(std::string* text) : text_(std::make_unique<std::string>(*text)) { Wipe(text); }
  ~Secret() { Wipe(text_.get()); }
  Secret(const Secret&) = delete;
  Secret& operator=(const Secret&) = delete;

  std::string& text() { return *text_; }

 private:
  const std::unique_ptr<std::string> text_;
};

std::string SaltOf(const Random& random, int cost) {
  std::array<uint64_t, 2> salt{random(), random()};
  std::array<char, CRYPT_GENSALT_OUTPUT_SIZE> setting;
  const char* const made = crypt_gensalt_rn(
      "$2b$", static_cast<unsigned long>(cost), reinterpret_cast<const char*>(salt.data()),
      sizeof(salt), setting.data(), static_cast<int>(setting.size()));
  KEELSON_CHECK(made != nullptr, "bcrypt takes costs from 4 to 31");
  return made;
}

// `setting` is a salt or a hash; "" if it is neither. libxcrypt's "$2a$" differs from Go's for a
// few passwords; its "$2b$" is what Go computes, whatever stands in front.
std::string Bcrypt(const std::string& password, std::string setting) {
  if (!setting.starts_with("$2")) return "";
  setting[2] = 'b';
  const auto data = std::make_unique<crypt_data>();
  const char* const made = crypt_r(password.c_str(), setting.c_str(), data.get());
  std::string hash = made == nullptr || made[0] == '*' ? "" : made;
  explicit_bzero(data.get(), sizeof(*data));
  if (!hash.empty()) hash[2] = 'a';
  return hash;
}

// Takes as long for any two texts of one length.
bool Same(std::string_view a, std::string_view b) {
  if (a.size() != b.size()) return false;
  int different = 0;
  for (size_t i = 0; i < a.size(); ++i) different |= a[i] ^ b[i];
  return different == 0;
}

absl::Status CheckNewPassword(const std::string& password) {
  // The code and text of Go's library, which etcd passes on.
  if (password.size() > kMostBytes) {
    return absl::UnknownError("bcrypt: password length exceeds 72 bytes");
  }
  if (password.find('\0') == std::string::npos) return absl::OkStatus();
  return absl::InvalidArgumentError("keelson: a password can't contain a zero byte");
}

}  // namespace

struct Passwords::Attempt {
  explicit Attempt(std::string* given) : password(given) {}
  // Beside the loop: whether the password is that of `hash`; `nobody` is a salt to spend time on.
  void Compare(const std::string& nobody);

  std::string user;
  std::string address;
  Secret password;
  std::string hash;
  std::function<void(absl::Status)> done;
  bool right = false;
};

void Passwords::Attempt::Compare(const std::string& nobody) {
  const bool known = hash.size() == kHashBytes;
  std::string& text = password.text();
  const bool has_zero = text.find('\0') != std::string::npos;
  text.resize(std::min(text.size(), kMostBytes));
  const std::string made = Bcrypt(text, known ? hash : nobody);
  Wipe(&text);
  right = known && !has_zero && Same(made, hash);
}

Passwords::Passwords(Loop& loop, Runner& runner, const Random& random, int cost)
    : loop_(loop),
      runner_(runner),
      random_(random),
      cost_(cost),
      nobody_(SaltOf(random, cost)),
      backoff_(std::make_unique<Backoff>()) {}

Passwords::~Passwords() = default;

void Passwords::Hash(std::string password, std::function<void(absl::StatusOr<std::string>)> done) {
  const auto secret = std::make_shared<Secret>(&password);
  if (const absl::Status status = CheckNewPassword(secret->text()); !status.ok()) {
    return Later([done = std::move(done), status] { done(status); });
  }
  const auto hash = std::make_shared<std::string>();
  const bool queued =
      Enqueue("", {.work =
                       [secret, hash, salt = SaltOf(random_, cost_)] {
                         *hash = Bcrypt(secret->text(), salt);
                         KEELSON_CHECK(!hash->empty(), "bcrypt hashes any password");
                       },
                   .done = [hash, done] { done(*hash); }});
  if (!queued) Later([done = std::move(done)] { done(TooMany()); });
}

void Passwords::Check(std::string user, const std::string& peer, std::string password,
                      std::string hash, std::function<void(absl::Status)> done) {
  auto attempt = std::make_shared<Attempt>(&password);
  attempt->user = std::move(user);
  attempt->address = AddressOf(peer);
  attempt->hash = std::move(hash);
  attempt->done = std::move(done);
  const auto wait = backoff_->Reserve(attempt->user, attempt->address, loop_.Now());
  if (!wait || waiting_ >= kMostWaiting) return Later([attempt] { attempt->done(TooMany()); });
  if (wait->count() == 0) return Compare(attempt);
  ++waiting_;
  loop_.After(*wait, lifetime_.IfAlive([this, attempt] {
    --waiting_;
    Compare(attempt);
  }));
}

void Passwords::Compare(const std::shared_ptr<Attempt>& attempt) {
  const bool queued =
      Enqueue(attempt->address,
              {.work = [attempt, nobody = nobody_] { attempt->Compare(nobody); },
               .done =
                   [this, attempt] {
                     if (attempt->right) {
                       backoff_->Succeeded(attempt->user, attempt->address);
                     } else {
                       backoff_->Failed(attempt->user, attempt->address, loop_.Now());
                     }
                     attempt->done(attempt->right ? absl::OkStatus() : errors::AuthFailed());
                   }});
  if (!queued) Later([attempt] { attempt->done(TooMany()); });
}

bool Passwords::Enqueue(const std::string& address, Job job) {
  if (waiting_ >= kMostWaiting) return false;
  std::deque<Job>& jobs = jobs_[address];
  if (jobs.size() >= kMostOfOneAddress) return false;
  if (jobs.empty()) turns_.push_back(address);
  jobs.push_back(std::move(job));
  ++waiting_;
  StartNext();
  return true;
}

void Passwords::StartNext() {
  if (busy_ || turns_.empty()) return;
  const std::string address = std::move(turns_.front());
  turns_.pop_front();
  const auto jobs = jobs_.find(address);
  Job job = std::move(jobs->second.front());
  jobs->second.pop_front();
  if (jobs->second.empty()) {
    jobs_.erase(jobs);
  } else {
    turns_.push_back(address);
  }
  --waiting_;
  busy_ = true;
  RunBeside(runner_, Runner::Lane::kPassword, lifetime_, std::move(job.work),
            [this, done = std::move(job.done)] {
              busy_ = false;
              StartNext();
              done();  // it may destroy this
            });
}

void Passwords::Later(std::function<void()> task) {
  loop_.Post(lifetime_.IfAlive(std::move(task)));
}

}  // namespace keelson::server
