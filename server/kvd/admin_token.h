// A token on the member's own disk, by which who may read its data becomes an admin: the first one,
// or the next after the last was lost.
#pragma once

#include <string>

#include "base/logger.h"
#include "server/seams/beside.h"
#include "server/seams/seams.h"
#include "server/tls/cluster_authority.h"
#include "storage/fs/fs.h"

namespace keelson::server {

// Loop thread only.
class AdminToken {
 public:
  // Everything outlives it. Writes DIRECTORY/admin.token now, every hour and when Write is called;
  // each token is good for a day.
  AdminToken(Loop& loop, Runner& runner, storage::FileSystem& fs, const Logger& logger,
             const ClusterAuthority& authority, const std::string& directory);
  ~AdminToken() { loop_.Cancel(next_); }
  AdminToken(const AdminToken&) = delete;
  AdminToken& operator=(const AdminToken&) = delete;

  void Write();
  // Deletes the file of a member that is none any more.
  static void Delete(Runner& runner, storage::FileSystem& fs, const std::string& directory);

 private:
  Loop& loop_;
  Runner& runner_;
  storage::FileSystem& fs_;
  const Logger& logger_;
  const ClusterAuthority& authority_;
  const std::string path_;
  Loop::TimerId next_ = 0;
  Lifetime lifetime_;
};

}  // namespace keelson::server
