// The screens are built in code, so that the example needs no resources.

package com.example.ring

import android.app.Activity
import android.text.InputType
import android.view.View
import android.widget.Button
import android.widget.EditText
import android.widget.LinearLayout

fun Activity.showColumn(vararg views: View) = setContentView(
    LinearLayout(this).apply {
        orientation = LinearLayout.VERTICAL
        fitsSystemWindows = true
        views.forEach(::addView)
    },
)

fun Activity.button(label: String, action: () -> Unit) = Button(this).apply {
    text = label
    setOnClickListener { action() }
}

fun Activity.field(label: String, value: String = "") = EditText(this).apply {
    hint = label
    inputType = InputType.TYPE_CLASS_TEXT or InputType.TYPE_TEXT_VARIATION_URI
    setText(value)
}

val EditText.value: String get() = text.toString().trim()
