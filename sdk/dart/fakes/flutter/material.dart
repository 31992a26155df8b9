import 'widgets.dart';

export 'widgets.dart';

class MaterialApp extends Widget {
  MaterialApp({Widget? home}) : super([?home]);
}

class Scaffold extends Widget {
  Scaffold({AppBar? appBar, Widget? body}) : super([?appBar, ?body]);
}

class AppBar extends Widget {
  AppBar({Widget? title}) : super([?title]);
}

class TextButton extends Widget {
  TextButton({required this.onPressed, required Widget child}) : super([child]);

  final void Function()? onPressed;
}

class InputDecoration {
  const InputDecoration({this.labelText});

  final String? labelText;
}

class TextField extends Widget {
  TextField({this.decoration, this.onSubmitted});

  final InputDecoration? decoration;
  final void Function(String)? onSubmitted;
}

class SnackBar extends Widget {
  SnackBar({required Widget content}) : super([content]);
}

class ScaffoldMessenger {
  ScaffoldMessenger.of(BuildContext context);

  void showSnackBar(SnackBar snackBar) => debugPrint((snackBar.parts.single as Text).data);
}
