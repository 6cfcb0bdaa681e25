# The flags of `kvd`, by their names: `kvd --help` lists them all.
# As it stands this is a single member for this machine alone. For three machines see the page
# "Operating" of the manual; the lines to change are here.

name: default
data-dir: /var/lib/keelson/data

listen-client-urls: http://127.0.0.1:2379
advertise-client-urls: http://127.0.0.1:2379
listen-peer-urls: http://127.0.0.1:2380

# The same on all members, each with its own name above. They count only for an empty data-dir,
# and the package starts a member when it is installed: move its data away first.
initial-advertise-peer-urls: http://127.0.0.1:2380
initial-cluster: default=http://127.0.0.1:2380
