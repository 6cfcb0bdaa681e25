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

// The override file for a Redis whose password is in .env.
std::string OverrideWithPassword(const std::string& command, const compose::Variables& visible) {
  const std::map<std::string, std::string> files = {
      {"compose.yaml", "services: {db: {image: redis, mem_limit: 1g, command: " + command + "}}"},
      {".env", "PASSWORD=s3cret"}};
  compose::MemoryFiles disk = compose::ShopFiles(files);
  auto tunings =
      *kvctl::TuneDatabases(compose::Pack(compose::LoadShop(files), disk)->application, {});
  compose::Project written = compose::LoadShop(
      files, {.interpolate = false, .check_consistency = false, .read_service_files = false});
  written.variables = visible;
  kvctl::KeepVariables(written, &tunings);
  return OverrideFileOf(tunings);
}

TEST(TuneTest, TheOverrideKeepsTheVariablesOfTheCommand) {
  for (const char* const command : {"'redis-server --requirepass \"${PASSWORD}\"'",
                                    "[redis-server, --requirepass, $PASSWORD]"}) {
    const std::string text = OverrideWithPassword(command, {{"PASSWORD", "s3cret"}});
    EXPECT_THAT(text, ::testing::Not(::testing::HasSubstr("s3cret")));
    const compose::Project merged =
        compose::LoadShop({{"compose.yaml", "services: {db: {image: redis}}"},
                           {"compose.override.yaml", text},
                           {".env", "PASSWORD=new"}});
    EXPECT_THAT(merged.model.Find("services")->Find("db")->TextsOf("command"),
                ElementsAre("redis-server", "--requirepass", "new", "--maxmemory", "512mb"));
  }
}

TEST(TuneTest, ACommandWithVariablesOfAnIncludedProjectIsNotOverridden) {
  EXPECT_THAT(OverrideWithPassword("[--requirepass, $PASSWORD]", {}),
              ::testing::HasSubstr("  db: {}\n"));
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
