namespace Cluster.Shards.Batches.Telemetry;

/// <summary>.NET runs an application's span and meter listeners inside our calls. One that throws may cost only telemetry.</summary>
internal static class TelemetryListeners
{
    /// <summary>Listeners belong to the process, so each of its nodes hears of a failure.</summary>
    public static event Action<Exception>? Failed;

    public static void Call(Action call)
    {
        try
        {
            call();
        }
        catch (Exception e)
        {
            Failed?.Invoke(e);
        }
    }

    /// <summary>Null if a listener has thrown.</summary>
    public static T? Create<T>(Func<T?> create)
        where T : class
    {
        T? created = null;
        Call(() => created = create());
        return created;
    }
}
