// The project that examples/android/README.md lets its reader create, with the real Firebase. It has no
// google-services.json, so the app is only built.
plugins {
    id("com.android.application") version "8.13.2"
    id("org.jetbrains.kotlin.android") version "2.2.21"
}

val repository = file("../../..")
val ringfleetVersion = repository.resolve("VERSION").readText().trim()

android {
    namespace = "com.example.ring"
    compileSdk = 36
    defaultConfig {
        minSdk = 31
        targetSdk = 36
    }
    sourceSets.getByName("main") {
        manifest.srcFile(repository.resolve("examples/android/src/main/AndroidManifest.xml"))
        java.srcDir(repository.resolve("examples/android/src/main/kotlin"))
    }
    // The manual says that an app needs no rules of its own for R8.
    buildTypes.getByName("release") {
        isMinifyEnabled = true
        proguardFiles(getDefaultProguardFile("proguard-android-optimize.txt"))
    }
}

kotlin { jvmToolchain(17) }

dependencies {
    implementation("com.ringfleet:ringfleet:$ringfleetVersion")
    implementation("com.ringfleet:ringfleet-telecom:$ringfleetVersion@aar")
    implementation("com.ringfleet:ringfleet-webrtc:$ringfleetVersion")
    implementation("io.github.webrtc-sdk:android:137.7151.04")
    implementation("com.google.firebase:firebase-messaging:25.0.1")
}
