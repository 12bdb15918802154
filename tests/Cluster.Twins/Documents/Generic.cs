using System.Reflection;

namespace Cluster.Twins.Documents;

internal static class Generic
{
    /// <summary>Calls a generic method with another type argument than the delegate has.</summary>
    public static TResult Call<TResult>(Delegate method, Type type, params object?[] arguments) =>
        Call<TResult>(method, [type], arguments);

    public static TResult Call<TResult>(Delegate method, Type[] types, params object?[] arguments) =>
        (TResult)method.Method.GetGenericMethodDefinition().MakeGenericMethod(types)
            .Invoke(method.Target, BindingFlags.DoNotWrapExceptions, null, arguments, null)!;
}
