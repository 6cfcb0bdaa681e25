#include "kvctl/tune/databases.h"
#include "kvctl/tune/store.h"
#include "tests/discovery/packed_file.h"

namespace keelson::edge {
namespace {

// The service `db` with the override file merged over it, on a host with 8 GiB.
model::ServiceSpec Tuned(const std::string& services) {
  View view;
  view.Put(model::InfoKey("h1"),
           ToJson(model::HostInfo{.memory = int64_t{8} << 30, .engine = model::EngineFacts()}));
  view.Put(model::LiveKey("h1"), "");
  const std::string file = "services: {" + services + "}";
  return *PackedFile(file, OverrideFileOf(*kvctl::TuneDatabases(*PackedFile(file), view)))
              ->services.at("db");
}

TEST(TuneTest, PostgreSqlKeepsItsOwnArguments) {
  const auto db =
      Tuned("db: {image: 'postgres:15', mem_limit: 2g, command: '-c work_mem=9MB -c a.b=$$x'}");
  EXPECT_THAT(
      *db.process.command,
      ElementsAre("postgres", "-c", "work_mem=9MB", "-c", "a.b=$x", "--shared_buffers=512MB",
                  "--effective_cache_size=1536MB", "--maintenance_work_mem=128MB"));
  EXPECT_EQ(db.limits.shm_size, 512 << 20);
}

TEST(TuneTest, DatabasesWithoutASizeShareHalfOfTheHost) {
  const auto db =
      Tuned("db: {image: redis}, other: {image: 'localhost:5000/mysql:8'}, web: {image: redis-ui}");
  EXPECT_THAT(*db.process.command, ElementsAre("redis-server", "--maxmemory", "1024mb"));
  EXPECT_EQ(db.limits.mem_reservation, int64_t{2} << 30);
}

TEST(TuneTest, AClientWithTheServersImageIsLeftAlone) {
  EXPECT_EQ(Tuned("db: {image: postgres, command: pg_dump}").limits.mem_limit, std::nullopt);
}

TEST(TuneTest, ADatabaseThatItsUserHasSizedGetsNoLimit) {
  for (const char* const service : {"db: {image: redis, command: redis-server /etc/redis/cache}",
                                    "db: {image: redis, command: --maxmemory-policy allkeys-lru}",
                                    "db: {image: postgres, command: -B 8GB}",
                                    "db: {image: mysql, command: --innodb-buffer-pool-size=8G}"})
    EXPECT_EQ(Tuned(service).limits.mem_limit, std::nullopt) << service;
}

TEST(TuneTest, OnlySlowDisksOrLinksRaiseTheTimeouts) {
  EXPECT_EQ(kvctl::TimeoutsFor(2, 0.4).election_ms, 1000);
  EXPECT_EQ(kvctl::TimeoutsFor(256, 0.4).election_ms, 2600);
  EXPECT_EQ(kvctl::TimeoutsFor(2, 204.8).heartbeat_ms, 210);
}

}  // namespace
}  // namespace keelson::edge
