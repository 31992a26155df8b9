<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>com.ringfleet</groupId>
    <artifactId>ringfleet-parent</artifactId>
    <version>0.1.0</version>
    <relativePath>../../sdk/kotlin</relativePath>
  </parent>

  <artifactId>ringfleet-example</artifactId>
  <description>Compiles the example against Android's classes, libwebrtc and Firebase</description>

  <properties>
    <kotlin.explicitApi>disable</kotlin.explicitApi>
    <maven.install.skip>true</maven.install.skip>
  </properties>

  <dependencies>
    <dependency>
      <groupId>com.ringfleet</groupId>
      <artifactId>ringfleet-telecom</artifactId>
      <version>${project.version}</version>
    </dependency>
    <dependency>
      <groupId>com.ringfleet</groupId>
      <artifactId>ringfleet-webrtc</artifactId>
      <version>${project.version}</version>
    </dependency>
    <dependency>
      <groupId>org.robolectric</groupId>
      <artifactId>android-all</artifactId>
    </dependency>
    <dependency>
      <groupId>com.ringfleet</groupId>
      <artifactId>ringfleet-libwebrtc</artifactId>
    </dependency>
    <dependency>
      <groupId>com.ringfleet</groupId>
      <artifactId>ringfleet-firebase</artifactId>
      <version>${project.version}</version>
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
