<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>com.ringfleet</groupId>
    <artifactId>ringfleet-parent</artifactId>
    <version>0.1.0</version>
  </parent>

  <artifactId>ringfleet-webrtc</artifactId>
  <description>The microphone, the camera and the connection of a call, on Android's libwebrtc</description>

  <dependencies>
    <dependency>
      <groupId>com.ringfleet</groupId>
      <artifactId>ringfleet</artifactId>
    </dependency>
    <dependency>
      <groupId>org.robolectric</groupId>
      <artifactId>android-all</artifactId>
    </dependency>
    <dependency>
      <groupId>com.ringfleet</groupId>
      <artifactId>ringfleet-libwebrtc</artifactId>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>org.jetbrains.kotlin</groupId>
        <artifactId>kotlin-maven-plugin</artifactId>
      </plugin>
    </plugins>
  </build>
</project>
