import os
import sys
from pathlib import Path

from ringfleet_client import AuthenticatedClient
from ringfleet_client.api.invitation_service import send_invitation
from ringfleet_client.models import ApiError, SendInvitationRequest

client = AuthenticatedClient(
    base_url=os.environ.get("RINGFLEET_API", "http://127.0.0.1:9190"),
    token=Path("api-token").read_text().strip(),
)
request = SendInvitationRequest(
    caller="taxi", callee="bob", key="order-18", content="Your taxi is here"
)
response = send_invitation.sync(client=client, body=request)
if isinstance(response, ApiError):
    sys.exit(f"{response.code}: {response.message}")
if response and response.invitation:
    print(response.invitation.id, response.invitation.stage)
