skiff_room(store DIRS etcd DEPS skiff_raft skiff_api skiff_http PkgConfig::rocksdb)
