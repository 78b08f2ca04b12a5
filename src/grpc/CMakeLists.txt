skiff_room(grpc NO_PCH DEPS skiff_http protobuf::libprotobuf)
