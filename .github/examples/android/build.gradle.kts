// Builds examples/android. The app gets pushes only if this folder has your google-services.json.
plugins {
    id("com.android.application") version "8.13.2"
    id("org.jetbrains.kotlin.android") version "2.2.21"
    id("com.google.gms.google-services") version "4.4.4" apply false
}

if (file("google-services.json").exists()) apply(plugin = "com.google.gms.google-services")

val repository = file("../../..")
val ringfleetVersion = repository.resolve("VERSION").readText().trim()

android {
    namespace = "com.example.ring"
    compileSdk = 36
    defaultConfig {
        minSdk = 31
        targetSdk = 37
        versionCode = 1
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
    implementation("io.github.webrtc-sdk:android:144.7559.14")
    implementation("com.google.firebase:firebase-messaging:25.0.1")
}
