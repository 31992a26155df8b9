import Foundation

/// The adapter's actor. Its queue also runs all other tasks of the process, so that the adapter knows exactly when the
/// SDK has nothing left to do.
@globalActor
actor Loop {
    private final class Executor: SerialExecutor {
        let queue = DispatchQueue(label: "adapter")
        let jobs = DispatchGroup()

        func enqueue(_ job: UnownedJob) {
            queue.async(group: jobs) { job.runSynchronously(on: self.asUnownedSerialExecutor()) }
        }

        func asUnownedSerialExecutor() -> UnownedSerialExecutor {
            UnownedSerialExecutor(ordinary: self)
        }
    }

    static let shared = Loop()
    private static let executor = Executor()

    nonisolated var unownedExecutor: UnownedSerialExecutor { Self.executor.asUnownedSerialExecutor() }

    /// Sets the hook that Swift's runtime has for replacing its pool of threads.
    static func takeOverAllTasks() {
        typealias Original = @convention(thin) (UnownedJob) -> Void
        typealias Hook = @convention(thin) (UnownedJob, Original) -> Void
        guard let hook = dlsym(dlopen(nil, RTLD_LAZY), "swift_task_enqueueGlobal_hook") else {
            fatalError("this Swift runtime has no swift_task_enqueueGlobal_hook")
        }
        hook.assumingMemoryBound(to: Hook?.self).pointee = { job, _ in Loop.executor.enqueue(job) }
    }

    /// Blocks until every task has finished or waits for something.
    static func drain() {
        executor.jobs.wait()
    }
}
