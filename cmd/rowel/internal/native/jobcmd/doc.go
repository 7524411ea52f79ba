// Package jobcmd implements the commands that list, inspect and change submitted jobs, such as queue, history, cancel
// and update.
package jobcmd
