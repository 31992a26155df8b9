// Package osproc has the functions for processes and their limits that differ between operating systems.
package osproc
