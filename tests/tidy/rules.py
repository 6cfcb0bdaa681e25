"""The tables of the tidy test: what each folder may include, limits, calls that are banned."""

FILE_LIMIT = 600
FUNCTION_LIMIT = 70
LINE_LIMIT = 100

# How many waivers waivers.txt holds: lower it with each that goes, never raise it.
WAIVERS = 1

# Folder -> what of ours it may include, by prefix; itself always.
OURS = {
    "base": [],
    "proto": ["base/ip_address.h", "base/json_value.h"],
    "raft": ["base/"],
    "storage": ["base/", "proto/keelson/",
                # Raft's value types, not its machine.
                "raft/types.h", "raft/entry.h", "raft/ready.h", "raft/log_reader.h"],
    "server": ["base/", "raft/", "storage/", "proto/"],
    "client": ["base/", "proto/"],
    "kvctl": ["base/", "proto/", "client/keelson/", "cluster/compose/", "cluster/model/", "cluster/status/",
              "cluster/schedule/", "cluster/control/", "cluster/mirror/controllers/", "cluster/api/",
              "cluster/recovery/", "cluster/registry/", "cluster/drivers/restic/", "cluster/setup/", "cluster/targets/",
              # Names of images, logins to registries, Docker's own programs: as hosts have them.
              "cluster/drivers/engine/image_name.h", "cluster/drivers/engine/logins.h", "cluster/drivers/engine/tool.h"],
    "cluster": ["base/", "client/keelson/", "proto/"],
    "bench": ["base/", "raft/", "storage/", "server/", "client/", "cluster/", "proto/", "tests/"],
    "tests": ["base/", "raft/", "storage/", "server/", "client/", "cluster/", "kvctl/", "proto/",
              "bench/"],
}

# Folder -> its subfolders in layers, lowest first. A file may include its own subfolder and those
# of lower layers. Each subfolder needs a place; "." stands for the files of the folder itself.
LAYERS = {
    "server": [["seams", "log", "tls"], ["budget", "call", "loop"], ["access", "rpc"], ["v2store", "znodes"],
               ["apply", "peer"], ["etcd", "lease", "watch"], ["node"], ["backup"], ["api"],
               ["v2", "v3", "zookeeper"], ["audit"], ["kvd"]],
    "kvctl": [["follow", "output"], ["cli"], ["compose", "locks", "members"], ["keys"],
              ["access", "transfer"], ["setup"], ["apps"], ["convert", "services", "tune"], ["ui"], ["."]],
    "cluster": [["model", "net", "drivers/restic", "drivers/rsync", "web"],
                ["compose", "content", "drivers/dns", "drivers/engine", "drivers/haproxy", "registry", "schedule", "targets"],
                ["mirror/controllers"], ["status"], ["agent", "api"],
                ["backup", "discovery", "events", "ingress", "jobs", "mirror"],
                ["control", "drivers/drbd"], ["recovery", "setup"], ["kvagent"]],
}

TESTING = ["bench", "tests"]

# The parts of cluster/ that may reach the operating system. The model, the controllers and the use cases may not.
CLUSTER_EDGES = ["cluster/agent", "cluster/api", "cluster/compose", "cluster/content",
                 "cluster/control/adapters", "cluster/drivers/engine", "cluster/kvagent", "cluster/net",
                 "cluster/backup", "cluster/drivers/drbd", "cluster/recovery", "cluster/drivers/restic", "cluster/targets", "cluster/drivers/rsync",
                 "cluster/drivers/dns", "cluster/drivers/haproxy", "cluster/ingress", "cluster/setup", "cluster/web", "cluster/discovery", "cluster/registry"]

# Scripts that a program finds by looking into their folder.
FOUND_BY_THEMSELVES = ["tests/lab/checks", "tests/lab/scenarios"]

# Library, by prefix of its header -> the only folders that may include it.
LIBRARIES = {
    "absl/": ["base", "raft", "storage", "server", "client", "cluster", "kvctl", *TESTING],
    "rocksdb/": ["storage/mvcc", "storage/snapshot", *TESTING],
    "asio": ["server/rpc", "server/peer", "server/loop", "server/kvd", "cluster/net", *TESTING],
    "nghttp2/": ["server/rpc", *TESTING],
    "openssl/": ["base", "server/tls", "client/keelson/internal", "cluster/web", "kvctl", *TESTING],
    "grpcpp/": ["client/keelson/internal", "kvctl", "cluster/api", *TESTING],
    "grpc/": ["client/keelson/internal", "kvctl", "cluster/api", *TESTING],
    "curl/": ["cluster/drivers/engine", "cluster/web", "kvctl/cli"],
    "yaml.h": ["base"],
    "microhttpd.h": ["kvctl/ui"],
    "libtsm.h": ["kvctl/ui"],
    "zlib.h": ["server/zookeeper", "tests"],
    "snappy.h": ["server/zookeeper"],
    "xxhash.h": ["cluster/drivers/rsync", "storage/mvcc"],
    "crypt.h": ["server/access"],
    "archive": ["kvctl", "cluster/api", "cluster/discovery"],
    "kainjow/": ["cluster/registry"],
    "google/protobuf/": ["storage", "server", "client", "cluster", "kvctl", *TESTING],
    "jemalloc/": ["server/kvd"],
    "zookeeper/": ["bench/zkbench"],
    # As programs outside of this tree name our own.
    "keelson/": ["tests/package"],
    "gtest/": ["tests"],
    "fuzzer/": ["tests"],
    "gmock/": ["tests"],
    "benchmark/": ["bench"],
}

# Of other headers, <x.h> and those in SYSTEM_FOLDERS are the operating system's; other libraries
# there are none.
SYSTEM_FOLDERS = ("sys/", "netinet/", "arpa/", "net/", "linux/", "mach-o/")
SYSTEM = ["base", "storage/fs", "server/log", "server/loop", "server/peer", "server/rpc",
          "server/kvd", "client/keelson/internal", "kvctl", *CLUSTER_EDGES, *TESTING]

# Standard headers that reach the outside world, or other threads.
EFFECTS = {
    ("thread", "future", "condition_variable"):
        ["base", "server/log", "server/loop", "client/keelson", "kvctl", "client/examples",
         *CLUSTER_EDGES, *TESTING],
    ("mutex", "shared_mutex", "atomic", "semaphore", "latch", "barrier"):
        ["base", "storage/fs", "storage/mvcc", "server/budget", "server/v3", "server/log", "server/loop", "server/tls",
         "client", *CLUSTER_EDGES, "cluster/control", "kvctl", *TESTING],
    ("fstream", "iostream", "filesystem"):
        ["base", "storage/fs", "client/keelson/internal", "kvctl", *CLUSTER_EDGES, *TESTING],
    ("random",): ["server/loop", "client/keelson/internal", *CLUSTER_EDGES, *TESTING],
    ("ctime", "csignal"): ["base", "server/log", "server/kvd", *CLUSTER_EDGES, *TESTING],
}

# The library's public headers: nothing that they include, at any depth, is one of these.
PUBLIC = "client/keelson"
NOT_IN_PUBLIC = ["grpc", "google/protobuf/", "proto/"]

# These folders use the library as a program outside of this tree does.
ONLY_PUBLIC = ["cluster", "kvctl"]

# Names of a drawer for what has no home.
DRAWERS = {"util", "utils", "common", "misc", "helpers", "lib", "shared"}

# Where nothing may reach the outside world but through a seam.
PURE = ["raft", "server/seams", "server/apply", "server/lease", "server/watch", "server/node",
        "server/budget", "server/v2", "server/v2store", "server/znodes", "server/zookeeper",
        "storage/mvcc", "storage/wal", "storage/snapshot", "cluster/model", "cluster/schedule",
        "cluster/mirror/controllers", "cluster/status"]
# The headers of base/ that reach files, processes or threads. No pure folder includes them.
IMPURE_HEADERS = ["base/atomic_file.h", "base/bounded_read.h", "base/files.h", "base/owned_fd.h",
                  "base/os.h", "base/spawn.h", "base/subprocess.h", "base/worker_pool.h"]

CALL = r"(?<![\w.>])(?:std::|::)?"
BANNED_IN_PURE = {
    r"\b(this_thread|random_device|mt19937\w*|BitGen)\b": "inject it",
    CALL + r"(getenv|rand|srand|time|gettimeofday|clock_gettime|getpid)\(": "inject it",
    r"\b\w*_clock::now\b|\babsl::Now\b": "use the loop's clock",
    CALL + r"(open|fopen|fsync|fdatasync|write|pwrite|socket)\(": "go through storage/fs",
}
BANNED_EVERYWHERE = {
    CALL + r"(strcpy|strcat|sprintf|vsprintf|gets|strtok)\(":
        "use std::string or absl::StrFormat",
    CALL + r"(sleep|usleep|nanosleep)\(": "wait for the event instead",
    r"\busing namespace std;": "name what you use",
    r"\bassert\(": "KEELSON_CHECK stays on in release",
    r"(?<![\w.>])(?:std::)?exit\(": "return an absl::Status",
    r"\bthrow\b": "return an absl::Status",
    r"\brocksdb::ReadOptions( \w+;|\(\))|\bNewIterator\(\{\}": "begin with NewReadOptions(), or a scan can skip a damaged file",
}
# GCC 12 destroys some temporaries of the awaited expression twice.
BANNED_IN_CLUSTER = {r"\bco_await (?!std::move\()": "await a future that has a name"}
# Folders -> what their code may not contain, for the sake of their layering.
BANNED_IN_FOLDERS = {
    ("cluster", "kvctl"): {r"\bclient::internal\b": "use the public headers of libkeelson"},
    ("cluster/agent", "cluster/api", "cluster/kvagent", "cluster/control", "kvctl"): {
        r"\bengine::(Request|Reply|Query|Command)\b": "add an operation to cluster/drivers/engine"},
    ("cluster/agent", "cluster/kvagent"): {r"\.Then\(\s*(\[|$)": "await the future"},
}
BANNED_IN_TESTS = {
    r"\bsleep_(for|until)\(": "wait for the event instead",
    r"\b(EXPECT|ASSERT)_TRUE\(true\)|\b(EXPECT|ASSERT)_FALSE\(false\)": "it asserts nothing",
    r"\bDISABLED_\w": "a test that does not run is none",
}
BANNED_IN_COMMENTS = {
    r"\b(TODO|FIXME|XXX|HACK)\b": "do it, or leave it out",
    r"^// ?[-=]{20,}$": "a ruler stands on the line of its title",
}
