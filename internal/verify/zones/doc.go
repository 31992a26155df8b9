// Package zones tests a fleet of real nodes in three zones, in one process and on a fake clock. The fleet grows, is
// restarted in waves, and loses a zone while calls ring and go on. `make zones` runs it with fifty nodes.
package zones
