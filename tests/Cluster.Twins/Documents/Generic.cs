using System.Reflection;

namespace Cluster.Twins.Documents;

internal static class Generic
{
    /// <summary>Calls a generic method with another type argument than the delegate has.</summary>
    public static TResult Call<TResult>(Delegate method, Type type, params object?[] arguments) =>
        (TResult)method.Method.GetGenericMethodDefinition().MakeGenericMethod(type)
            .Invoke(method.Target, BindingFlags.DoNotWrapExceptions, null, arguments, null)!;
}
