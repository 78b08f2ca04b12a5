skiff_room(apiserver DIRS rest admission aggregation audit auth custom flow http metrics openapi webhook
                          testing
           DEPS skiff_store skiff_client skiff_cel skiff_config skiff_http)
