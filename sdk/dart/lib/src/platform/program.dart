/// Whether this is a program for the command line or a server, and neither a Flutter app nor a page.
const isScript = !bool.fromEnvironment('dart.library.ui') && !bool.fromEnvironment('dart.library.js_interop');
