package sqlstore

import (
	"context"
	"database/sql"
	"slices"
	"strconv"
	"strings"
)

// maxBatchRows keeps a statement below PostgreSQL's limit of 65,535 parameters.
const maxBatchRows = 1_000

// batch collects the rows of an upsert, so that they take one round trip to the database instead of one each.
type batch[Key comparable] struct {
	// rounds has the rows of each statement. One statement cannot change a row twice, so the second row with a key is in
	// the second round, and so on.
	rounds [][][]any
	seen   map[Key]int
}

func (b *batch[Key]) add(key Key, row ...any) {
	if b.seen == nil {
		b.seen = map[Key]int{}
	}
	round := b.seen[key]
	b.seen[key]++
	if round == len(b.rounds) {
		b.rounds = append(b.rounds, nil)
	}
	b.rounds[round] = append(b.rounds[round], row)
}

// write runs a statement in which {rows} stands for the list after VALUES. The statement must have no parameters
// of its own: it reads the values of a row from the table "excluded".
func (b *batch[Key]) write(ctx context.Context, tx *sql.Tx, d Dialect, statement string) error {
	size := maxBatchRows
	if d == SQLite {
		size = 1 // SQLite has no round trips to save, and its connections keep the compiled statement for one row
	}
	var filled string
	var filledRows int
	for _, round := range b.rounds {
		for rows := range slices.Chunk(round, size) {
			if len(rows) != filledRows {
				filled, filledRows = fill(statement, rows), len(rows)
			}
			if _, err := tx.ExecContext(ctx, filled, slices.Concat(rows...)...); err != nil {
				return err
			}
		}
	}
	return nil
}

// fill replaces {rows} in a statement with the placeholders for some rows.
func fill(statement string, rows [][]any) string {
	var args arguments
	tuples := make([]string, len(rows))
	for i, row := range rows {
		tuples[i] = "(" + args.add(row...) + ")"
	}
	return strings.Replace(statement, "{rows}", strings.Join(tuples, ", "), 1)
}

// arguments are the parameters of a statement.
type arguments []any

// addTexts is add for a list of strings.
func (a *arguments) addTexts(texts []string) string {
	values := make([]any, len(texts))
	for i, text := range texts {
		values[i] = text
	}
	return a.add(values...)
}

// numbers returns a list of literals with commas between them.
func numbers(values []int64) string {
	texts := make([]string, len(values))
	for i, value := range values {
		texts[i] = strconv.FormatInt(value, 10)
	}
	return strings.Join(texts, ", ")
}

// add appends values, and returns their placeholders with commas between them.
func (a *arguments) add(values ...any) string {
	names := make([]string, len(values))
	for i, value := range values {
		*a = append(*a, value)
		names[i] = "$" + strconv.Itoa(len(*a))
	}
	return strings.Join(names, ", ")
}
