# A built image, with its source mounted over it except for one directory.
services:
  app:
    build:
      context: .
      args: {WORD: "${WORD:-one}"}
    restart: "no"
    volumes: [".:/code:ro", /code/modules]
