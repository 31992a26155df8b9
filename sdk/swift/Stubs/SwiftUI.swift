// The declarations of Apple's SwiftUI that examples/ios uses, for type-checking on Linux.

@_exported import Combine

@MainActor
public protocol View {
    associatedtype Body: View
    @ViewBuilder var body: Body { get }
}

@MainActor
public protocol Scene {}

@MainActor
public protocol App {
    associatedtype Body: Scene
    var body: Body { get }
    init()
}

extension App {
    public static func main() {}
}

extension Scene {
    public func onChange<Value: Equatable>(of value: Value, perform action: @escaping (Value) -> Void) -> some Scene {
        self
    }
}

public struct WindowGroup<Content: View>: Scene {
    public init(@ViewBuilder content: () -> Content) {}
}

public protocol PrimitiveView: View {}

extension PrimitiveView {
    public var body: AnyView { AnyView() }
}

public struct AnyView: View {
    public var body: AnyView { self }
}

@MainActor
@resultBuilder
public enum ViewBuilder {
    public static func buildBlock(_ views: any View...) -> AnyView { AnyView() }
    public static func buildOptional(_ view: AnyView?) -> AnyView { AnyView() }
}

public struct Text: PrimitiveView {
    public init(_ content: String) {}
}

public struct TextField: PrimitiveView {
    public init(_ title: String, text: Binding<String>) {}
}

public struct Button: PrimitiveView {
    public init(_ title: String, action: @escaping @MainActor () -> Void) {}
}

public struct List<Content: View>: PrimitiveView {
    public init(@ViewBuilder content: () -> Content) {}
}

public struct ForEach<Data: RandomAccessCollection, Content: View>: PrimitiveView where Data.Element: Identifiable {
    public init(_ data: Data, @ViewBuilder content: @escaping (Data.Element) -> Content) {}
}

public struct Binding<Value> {}

@propertyWrapper
public struct State<Value> {
    public var wrappedValue: Value
    public var projectedValue: Binding<Value> { Binding() }

    public init(wrappedValue: Value) { self.wrappedValue = wrappedValue }
}

@propertyWrapper
public struct ObservedObject<Object: ObservableObject> {
    public var wrappedValue: Object

    public init(wrappedValue: Object) { self.wrappedValue = wrappedValue }
}

public enum ScenePhase {
    case background, inactive, active
}

public struct EnvironmentValues {
    public var scenePhase = ScenePhase.active
}

@propertyWrapper
public struct Environment<Value> {
    public let wrappedValue: Value

    public init(_ keyPath: KeyPath<EnvironmentValues, Value>) { wrappedValue = EnvironmentValues()[keyPath: keyPath] }
}
