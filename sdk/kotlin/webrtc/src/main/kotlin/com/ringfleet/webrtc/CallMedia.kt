package com.ringfleet.webrtc

import android.Manifest
import android.content.Context
import android.content.pm.PackageManager
import android.os.Handler
import android.os.Looper
import com.ringfleet.Call
import com.ringfleet.CallState
import com.ringfleet.IceServer
import com.ringfleet.MediaConnection
import com.ringfleet.MicrophoneState
import com.ringfleet.connectMembers
import java.util.concurrent.ConcurrentHashMap
import java.util.concurrent.CopyOnWriteArraySet
import java.util.function.BiConsumer
import java.util.function.Consumer
import org.webrtc.EglBase
import org.webrtc.VideoSink

/**
 * Lets the users of a call hear each other, and see each other in a video call. Create one for each call, at any stage.
 * The microphone and the camera run only from the answer to the hang-up, and not during a hold. Any thread may call it.
 *
 * @param iceServers the app's own servers. If there are any, the node's servers are not used.
 * @param cameraOn false turns the camera off. A joined call always begins with the camera off.
 * @param onError is called if the media cannot start or the negotiation fails. The default logs and hangs up.
 * In a group, [onMemberError] is called instead.
 */
public class CallMedia @JvmOverloads constructor(
    context: Context,
    private val call: Call,
    private val iceServers: List<IceServer> = emptyList(),
    cameraOn: Boolean = true,
    private val onError: Consumer<Exception>? = null,
) {
    private val context = context.applicationContext

    /** The threads of libwebrtc must never take this lock, because its holder waits for them. */
    private val lock = Any()
    private var devices: Devices? = null
    private val connections = mutableMapOf<String, WebRtcConnection>()
    private val memberVideos = ConcurrentHashMap<String, VideoSink>()
    private val videos = CopyOnWriteArraySet<RemoteVideo>()
    private val preview = HidableVideo { localVideo?.onFrame(it) }
    private val mainThread = Handler(Looper.getMainLooper())

    /** Only a change is reported, so that the app's own reports stay. The main thread owns it. */
    private var reportedMicrophone = MicrophoneState.OK

    /** The member whom [remoteVideo] shows. */
    @Volatile
    private var firstUser: String? = null

    /** The same as [Call.isMuted] and [Call.mute]. */
    public var isMuted: Boolean
        get() = call.isMuted
        set(value) {
            call.mute(value)
            update()
        }

    /** The opposite of [Call.isCameraOff]. An audio call has no camera, whatever the value. */
    public var isCameraOn: Boolean
        get() = !call.isCameraOff
        set(value) {
            call.setCameraOff(!value)
            update()
        }

    /**
     * Gets the frames of the camera, and a black frame when the camera stops. It is usually a `SurfaceViewRenderer`
     * that was initialized with [eglContext].
     */
    @Volatile
    public var localVideo: VideoSink? = null

    /**
     * Gets the frames of the other side, also after a restart or a move. In a group it shows one member. It gets a
     * black frame when that member's camera goes off, and when a hold begins.
     */
    @Volatile
    public var remoteVideo: VideoSink? = null

    /** Is called if the connection to one member of a group has failed. Without it the error is logged. */
    @Volatile
    public var onMemberError: BiConsumer<String, Exception>? = null

    init {
        if (!cameraOn || call.isJoined) call.setCameraOff(true)
        connectMembers(call, opensEarly = true, ::fail, ::open)
        call.changes.subscribe {
            if (it == CallState.ENDING || it == CallState.ENDED) release() else update()
        }
    }

    /** Passes the frames of one member to a sink, also after that member has come back. Null removes the sink. */
    public fun setMemberVideo(user: String, sink: VideoSink?) {
        if (sink == null) memberVideos.remove(user) else memberVideos[user] = sink
    }

    /** Changes between the front and the back camera, while the camera is on. */
    public fun switchCamera() {
        synchronized(lock) { devices?.camera?.switch() }
    }

    /**
     * Starts the microphone or the camera if that has become possible. Call it in `onResume` of the call screen: the
     * user may have granted a permission, and Android may have refused or taken the camera in the background.
     */
    public fun permissionsChanged(): Unit = update()

    /** An error that is thrown here gets the default handling of [connectMembers]. */
    private fun fail(user: String, error: Exception) {
        (if (call.groupId.isEmpty()) onError?.accept(error) else onMemberError?.accept(user, error)) ?: throw error
    }

    private fun open(user: String, listener: MediaConnection.Listener): MediaConnection = synchronized(lock) {
        // A video call that joins a crossing audio call has created a camera for its first connection.
        if (devices?.camera != null && !call.isVideo) release()
        val own = devices ?: Devices(context, call.isVideo, ::reportDevices).also { created ->
            devices = created
            created.camera?.track?.addSink(preview)
        }
        val tracks = listOfNotNull(own.microphone, own.camera?.track)
        val opened = WebRtcConnection(own.factory, tracks, listener, iceServers)
        opened.onVideo = { track, streamId -> track.addSink(addVideo(user, streamId)) }
        setConnection(user, opened)
        object : MediaConnection by opened {
            override fun setPaused(paused: Boolean) = update()

            override fun close() {
                videos.filter { it.user == user }.forEach { it.setHidden(true) }
                setConnection(user, null)
                opened.close()
                videos -= videos.filter { it.user == user }.toSet()
            }
        }
    }

    private fun addVideo(user: String, streamId: String?): VideoSink {
        val video = RemoteVideo(user, streamId) {
            memberVideos[user]?.onFrame(it)
            if (user == firstUser) remoteVideo?.onFrame(it)
        }
        videos += video
        mainThread.post(::update)
        return video
    }

    /** A shared screen stays visible while the camera is off. */
    private fun isHidden(video: RemoteVideo): Boolean {
        val member = call.members.value.find { it.user == video.user } ?: return true
        if (member.isHeld || call.isHeld) return true
        return member.isCameraOff && video.streamId != call.screenStreamOf(video.user)
    }

    /** The threads of libwebrtc call it too, so the work is done on the main thread. */
    private fun reportDevices() {
        mainThread.post {
            val own = synchronized(lock) { devices } ?: return@post
            val microphone = when {
                !isAllowed(Manifest.permission.RECORD_AUDIO) -> MicrophoneState.BLOCKED
                own.canRecord -> MicrophoneState.OK
                else -> MicrophoneState.MISSING
            }
            if (microphone != reportedMicrophone) call.reportMicrophone(microphone)
            reportedMicrophone = microphone
            own.camera?.let { call.reportCameraStopped(it.hasFailed || !isAllowed(Manifest.permission.CAMERA)) }
        }
    }

    private fun setConnection(user: String, connection: WebRtcConnection?) = synchronized(lock) {
        if (connection == null) connections.remove(user) else connections[user] = connection
        firstUser = connections.keys.firstOrNull()
    }

    private fun update(): Unit = synchronized(lock) {
        val own = devices ?: return
        val talks = call.state.value == CallState.ACTIVE && !call.isHeld && !call.isPeerHeld
        own.microphone.setEnabled(!isMuted)
        val films = talks && isCameraOn && isAllowed(Manifest.permission.CAMERA)
        preview.setHidden(!films)
        own.camera?.setRunning(films)
        videos.forEach { it.setHidden(isHidden(it)) }
        reportDevices()
        for ((user, connection) in connections) {
            val sends = talks && call.members.value.none { it.user == user && it.isHeld }
            // libwebrtc opens the microphone when its sender becomes active, and does not try again if that fails.
            connection.sendOnly { sends && (it !== own.microphone || isAllowed(Manifest.permission.RECORD_AUDIO)) }
        }
    }

    private fun release() = synchronized(lock) {
        devices?.close()
        devices = null
    }

    private fun isAllowed(permission: String) =
        context.checkSelfPermission(permission) == PackageManager.PERMISSION_GRANTED

    public companion object {
        /** The graphics context of all video frames. Pass it to `SurfaceViewRenderer.init`. */
        @JvmStatic
        public val eglContext: EglBase.Context by lazy { EglBase.create().eglBaseContext }
    }
}
