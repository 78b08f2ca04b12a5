// Starts PostgreSQL and Redis with Testcontainers, uses them, prints "ready", and waits to be killed.
package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"os/exec"
	"strings"

	"github.com/testcontainers/testcontainers-go"
	tcexec "github.com/testcontainers/testcontainers-go/exec"
	"github.com/testcontainers/testcontainers-go/modules/postgres"
	"github.com/testcontainers/testcontainers-go/modules/redis"
	"github.com/testcontainers/testcontainers-go/network"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func expect(what, got, wanted string) {
	if strings.TrimSpace(got) != wanted {
		log.Fatalf("%s: got %q, wanted %q", what, got, wanted)
	}
}

func main() {
	ctx := context.Background()
	shared := must(network.New(ctx))

	// The script is copied into the container before its start.
	script := testcontainers.ContainerFile{
		Reader:            strings.NewReader("create table answers as select 42 as answer;"),
		ContainerFilePath: "/docker-entrypoint-initdb.d/schema.sql",
		FileMode:          0o644,
	}
	database := must(postgres.Run(ctx, "postgres:test", postgres.WithDatabase("shop"),
		testcontainers.WithFiles(script), postgres.BasicWaitStrategies(),
		network.WithNetwork([]string{"database"}, shared)))
	url := must(database.ConnectionString(ctx, "sslmode=disable"))
	rows := must(exec.Command("psql", "-Atc", "select answer from answers", url).Output())
	expect("PostgreSQL", string(rows), "42")

	cache := must(redis.Run(ctx, "redis:test", network.WithNetwork([]string{"cache"}, shared),
		testcontainers.WithMounts(testcontainers.VolumeMount("cache-data", "/extra"))))
	connection := must(net.Dial("tcp", must(cache.PortEndpoint(ctx, "6379/tcp", ""))))
	must(connection.Write([]byte("PING\r\n")))
	expect("Redis", must(bufio.NewReader(connection).ReadString('\n')), "+PONG")

	_, output, err := database.Exec(ctx, []string{"sh", "-c", "echo PING | nc -w 1 cache 6379"},
		tcexec.Multiplexed())
	expect("the alias", string(must(io.ReadAll(must(output, err)))), "+PONG")

	fmt.Println("ready")
	must(io.ReadAll(os.Stdin))
}
