// Go's database/sql with lib/pq, which parses and binds a statement in two round trips.  See ../README.md.
package main

import (
	"database/sql"
	"fmt"
	"log"
	"os"
	"sync"
	"sync/atomic"
	"time"

	_ "github.com/lib/pq"
)

const clients, queries = 4, 250

func concurrently(work func(client int)) {
	var group sync.WaitGroup
	for client := 0; client < clients; client++ {
		group.Add(1)
		go func(client int) {
			defer group.Done()
			work(client)
		}(client)
	}
	group.Wait()
}

// check lets one client delete its rows while the others read theirs.
func check(db *sql.DB) {
	var right, left int64
	concurrently(func(client int) {
		query := "SELECT id FROM accounts WHERE id = $1"
		if client == 0 {
			query = "DELETE FROM accounts WHERE id = $1 RETURNING id"
		}
		for id := client * queries; id < (client+1)*queries; id++ {
			var found int
			if err := db.QueryRow(query, id).Scan(&found); err != nil {
				log.Print(err)
			} else if found == id {
				atomic.AddInt64(&right, 1)
			}
		}
	})
	if err := db.QueryRow("SELECT count(*) FROM accounts WHERE id >= $1", queries).Scan(&left); err != nil {
		log.Fatal(err)
	}
	fmt.Printf("right answers: %d of %d\n", right, clients*queries)
	fmt.Printf("rows that survive a SELECT: %d of %d\n", left, (clients-1)*queries)
}

func serve(db *sql.DB) {
	concurrently(func(client int) {
		for number := 0; ; number++ {
			name := fmt.Sprintf("%d-%d", client, number)
			if _, err := db.Exec("INSERT INTO orders VALUES ($1)", name); err != nil {
				fmt.Println("error", name, err)
			} else {
				fmt.Println("ok", name)
			}
			time.Sleep(100 * time.Millisecond)
		}
	})
}

func main() {
	db, err := sql.Open("postgres", os.Getenv("DATABASE_URL"))
	if err != nil {
		log.Fatal(err)
	}
	db.SetMaxIdleConns(clients)
	map[string]func(*sql.DB){"check": check, "serve": serve}[os.Args[1]](db)
}
