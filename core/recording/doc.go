// Package recording streams the calls of policies and automations, and stores them in files that core/trial replays.
//
// The scheduler calls policies through a Recorder. It costs nothing without a listener, and one copy of the
// scheduling input with one. A slow listener misses calls, and never delays one.
package recording
