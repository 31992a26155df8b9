// This file runs at every start, also when a push starts the app in the background.
import * as WebRTC from "@livekit/react-native-webrtc";
import * as Calls from "expo-callkit-telecom";
import * as KeepAwake from "expo-keep-awake";
import * as Notifications from "expo-notifications";
import * as TaskManager from "expo-task-manager";
import { Alert, AppState, PermissionsAndroid, Platform } from "react-native";
import BackgroundActions from "react-native-background-actions";
import { Client } from "ringfleet";
import { startPhone } from "ringfleet/react-native";

// A real app passes a function that gets a token from its server.
const token = process.env.EXPO_PUBLIC_TOKEN;
const url = process.env.EXPO_PUBLIC_URL ?? "ws://127.0.0.1:8080";
export const client = new Client(url, token ? { token } : { user: "alice" });

export const phone = startPhone(
  client,
  { AppState, PermissionsAndroid, Platform, Calls, WebRTC, Notifications, TaskManager, BackgroundActions, KeepAwake },
  {
    push: process.env.EXPO_PUBLIC_PUSH ? { ios: "ios-voip", android: "android", sandbox: __DEV__ } : {},
    onError: (error) => Alert.alert("Ring", String(error)),
  },
);
